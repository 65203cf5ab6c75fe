"""The parts of tools/bench/aged."""
