"""The part of the model test about blocking, devices and local names."""
