namespace Milena.Bench.Compare;

/// <summary>The names of the figures that rows report.</summary>
internal static class Units
{
    public const string RequestRate = "requests/s";
    public const string RecordRate = "records/s";
    public const string TransactionRate = "transactions/s";
    public const string ProducedPerCpuSecond = "produced/CPU s";
    public const string ConsumedPerCpuSecond = "consumed/CPU s";
    public const string Throughput = "MB/s";
    public const string P50 = "p50 ms";
    public const string P99 = "p99 ms";
    public const string UndisturbedP99 = "p99 ms before";
    public const string CpuPerRequest = "CPU us/request";
    public const string LoadCpuPerRequest = "load us/request";
    public const string Cpu = "CPU s";
    public const string IdleCpu = "idle CPU s";
    public const string Memory = "MiB";
    public const string Files = "open files";
    public const string Creation = "creation s";
    public const string Start = "start s";
    public const string WarmUp = "warm-up s";
    public const string WarmUpChange = "warm-up change";
}
