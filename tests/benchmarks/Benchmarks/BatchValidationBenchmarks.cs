using BenchmarkDotNet.Attributes;
using Milena.Model;

namespace Milena.Benchmarks;

/// <summary>
/// Measures the validation of a produced batch: header, CRC, decompression and one pass over the records. One operation
/// is one batch. MB/s counts uncompressed bytes, so that codecs are comparable. Small records show the per-record cost,
/// and large records the per-byte cost.
/// </summary>
[MemoryDiagnoser]
public class BatchValidationBenchmarks
{
    private static readonly BatchRules Rules = new() { NowMs = SampleBatches.NowMs };
    private byte[] _batch = [];

    [Params(16_384, 262_144)]
    public int Bytes { get; set; }

    [Params(100, 1024)]
    public int RecordBytes { get; set; }

    [Params(
        CompressionCodec.None,
        CompressionCodec.Gzip,
        CompressionCodec.Snappy,
        CompressionCodec.Lz4,
        CompressionCodec.Zstd)]
    public CompressionCodec Codec { get; set; }

    [GlobalSetup]
    public void SetUp()
    {
        _batch = SampleBatches.Build(Bytes, RecordBytes, Codec);
        if (!Validate())
        {
            throw new InvalidOperationException("The sample batch is not valid.");
        }
    }

    [Benchmark]
    public bool Validate() => BatchValidator.Validate(_batch, Rules).IsValid;
}
