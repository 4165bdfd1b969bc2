"""The parts of bench/store-bytes."""
