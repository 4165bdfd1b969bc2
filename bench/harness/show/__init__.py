"""The parts of bench/show."""
