"""The tier of the driver about blocking, devices and local names."""
