"""The parts of bench/crowd: many phones that behave as the SDK does, against one core."""
