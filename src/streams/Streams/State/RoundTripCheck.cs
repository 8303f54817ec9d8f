using System.Buffers;
using System.Numerics;
using Milena.Client;

namespace Milena.Streams;

/// <summary>A serde that may lose parts of a value without an error.</summary>
internal interface ILossySerde<T> : ISerde<T>
{
    RoundTripCheck<T> RoundTripCheck { get; }
}

/// <summary>Reads back a sample of the keys and of the stored values, and warns if one has changed.</summary>
/// <remarks>It only warns, because a lost field may be a cache that the application does not miss.</remarks>
internal sealed class RoundTripCheck<T>(ISerde<T> serde)
{
    private const int MaxSampleInterval = 1024;
    private const string Advice =
        "Give the member [JsonInclude] or another type, or pass a serde. If it is only a cache, give it [JsonIgnore].";

    // Threads share them without a lock, because a lost count only moves a sample.
    private uint _keyCount;
    private uint _valueCount;

    public void SampleKey(T key)
    {
        _keyCount++;
        if (!IsSampled(_keyCount) || TaskContext.Current?.Warnings is not { } warnings)
        {
            return;
        }

        if (DescribeKeyLoss(key) is { } loss)
        {
            warnings.RaiseWarning(WarningKind.ChangedKey, $"{typeof(T)}", loss);
        }
    }

    public void SampleValue(T value)
    {
        _valueCount++;
        if (!IsSampled(_valueCount) || TaskContext.Current?.Warnings is not { } warnings)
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
            if (FindLostMember(value, WriteAndRead(value)) is not { } path)
            {
                return null;
            }

            return $"State changes when it is stored, because JSON does not restore {path}. {Advice}";
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return $"State of the type {typeof(T).Name} cannot be restored from JSON, so pass a serde: {e.Message}";
        }
    }

    private static bool IsSampled(uint count) => BitOperations.IsPow2(count) || count % MaxSampleInterval == 0;

    private static string? FindLostMember(T original, T copy) =>
        new FieldComparison().FindDifference(original, copy, typeof(T).Name);

    /// <returns>Null if the key is still the same key when it is read back.</returns>
    private string? DescribeKeyLoss(T key)
    {
        try
        {
            // A type with its own equality says which members make a key. A cached hash code is none of them.
            var copy = WriteAndRead(key);
            if (EqualityComparer<T>.Default.Equals(key, copy) || FindLostMember(key, copy) is not { } path)
            {
                return null;
            }

            return $"Different keys can become one, because JSON does not restore {path}. {Advice}";
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Many keys are only written. A step that reads such a key fails with its own error.
            return null;
        }
    }

    private T WriteAndRead(T value)
    {
        var bytes = new ArrayBufferWriter<byte>();
        serde.Write(value, bytes);
        return serde.Read(bytes.WrittenSpan);
    }
}
