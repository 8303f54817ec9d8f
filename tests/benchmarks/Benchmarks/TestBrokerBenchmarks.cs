using BenchmarkDotNet.Attributes;
using Milena.Testing;

namespace Milena.Benchmarks;

/// <summary>Measures the start time of a test broker, excluding the first start in the process.</summary>
[InvocationCount(1)]
public class TestBrokerBenchmarks
{
    private MilenaTestBroker? _broker;

    [Benchmark]
    public async Task Start() => _broker = await MilenaTestBroker.StartAsync();

    [IterationCleanup]
    public void Stop() => _broker?.DisposeAsync().AsTask().GetAwaiter().GetResult();
}
