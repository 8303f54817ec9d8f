"""Reads the detailed log of a build with -p:ReportAnalyzer=true."""
import re
from collections import Counter

# src/Analyzers.targets logs this line.
COMPILATION = re.compile(r'Compiled (?P<name>\S+) in (?P<seconds>[\d.]+) s$')
# The compiler's table has seconds, percent, and the name of an assembly or, indented further, of one of its analyzers.
ASSEMBLY = re.compile(r' (?P<seconds>\d+\.\d{3}) +<?\d+ {3}(?P<name>[\w.]+), Version=')
ANALYZER = re.compile(r' (?P<seconds>\d+\.\d{3}) +<?\d+ {6}(?P<name>[\w.]+)')
PATTERNS = {'compilations': COMPILATION, 'assemblies of analyzers': ASSEMBLY, 'analyzers and generators': ANALYZER}


def read_times(log):
    """Returns, for each title of PATTERNS, the seconds by name."""
    times = {title: Counter() for title in PATTERNS}
    with log.open(errors='replace') as lines:
        for line in lines:
            for title, pattern in PATTERNS.items():
                match = pattern.search(line)
                if match:
                    times[title][match['name']] += float(match['seconds'])
    return times
