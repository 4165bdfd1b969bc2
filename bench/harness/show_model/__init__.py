"""The parts of bench/show-model."""
