using System.Buffers;
using System.Numerics;
using Milena.Client;

namespace Milena.Streams;

/// <summary>A serde that may lose parts of a value without an error.</summary>
internal interface ILossySerde<T> : ISerde<T>
{
    RoundTripCheck<T> RoundTripCheck { get; }
}

/// <summary>Reads back a sample of the values that become state, and warns if one has changed.</summary>
/// <remarks>It only warns, because a lost field may be a cache that the application does not miss.</remarks>
internal sealed class RoundTripCheck<T>(ISerde<T> serde)
{
    private const int MaxSampleInterval = 1024;

    // Threads share it without a lock, because a lost count only moves a sample.
    private uint _valueCount;

    public void SampleValue(T value)
    {
        var count = ++_valueCount;
        var isSampled = BitOperations.IsPow2(count) || count % MaxSampleInterval == 0;
        if (!isSampled || TaskContext.Current?.Warnings is not { } warnings)
        {
            return;
        }

        if (DescribeLoss(value) is { } loss)
        {
            warnings.RaiseWarning(WarningKind.ChangedState, $"{typeof(T)}", loss);
        }
    }

    /// <returns>Null if the value is read back as it is.</returns>
    public string? DescribeLoss(T value)
    {
        try
        {
            var bytes = new ArrayBufferWriter<byte>();
            serde.Write(value, bytes);
            var copy = serde.Read(bytes.WrittenSpan);
            if (new FieldComparison().FindDifference(value, copy, typeof(T).Name) is not { } path)
            {
                return null;
            }

            return $"State changes when it is stored, because JSON does not restore {path}. Give the member "
                + "[JsonInclude] or another type, or pass a serde. If it is only a cache, give it [JsonIgnore].";
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return $"State of the type {typeof(T).Name} cannot be restored from JSON, so pass a serde: {e.Message}";
        }
    }
}
