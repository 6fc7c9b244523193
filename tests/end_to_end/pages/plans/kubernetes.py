"""The plans for the manual's examples of Kubernetes."""

from tests.end_to_end.pages.plan import NO_ENGINE, Check, Plan

NO_PODS = "no kubelet runs the pods"

PLANS = {
    "guides/kubernetes.md": Plan(
        needs=("etcd", "helm", "jq", "kube-apiserver", "kubectl", "kustomize", "make"),
        before={
            "docker build -t registry.example.com/dns-node:": "go_to_a_checkout; start_kubernetes",
            "helm install": "cd /root/checkout; start_kubernetes",
        },
        after=dict.fromkeys(("cd deploy/kubernetes", "helm install"), "has_what_the_page_names"),
        typed_into={"apiVersion:": "kubectl apply -f -"},
        checked={
            "docker ": Check(NO_ENGINE, "check_docker"),
            "kubectl -n dns-node exec": Check(NO_PODS, "check_pod"),
            "kubectl -n dns-node port-forward": Check(NO_PODS, "check_pod"),
        },
    ),
    "reference/kubernetes.md": Plan(typed_into={"spec:\n": "change_the_sample"}),
}
