# make install && make deploy: the resources, then the operator.
# Build the image first (make image), and make it available to your cluster.

IMAGE ?= dns-node-operator:latest

.PHONY: install deploy undeploy uninstall image

install:
	kubectl apply --server-side -f ../kubernetes/crd.yaml

deploy:
	sed 's|dns-node-operator:latest|$(IMAGE)|' operator.yaml | kubectl apply -f -

undeploy:
	kubectl delete --ignore-not-found -f operator.yaml

# With the resources, Kubernetes deletes the clusters that they describe.  Do this before undeploy:
# resources only go when the operator has let go of them.
uninstall:
	kubectl delete --ignore-not-found -f ../kubernetes/crd.yaml

image:
	docker build -t $(IMAGE) -f Dockerfile ../..
