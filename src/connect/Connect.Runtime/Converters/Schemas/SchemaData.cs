using System.Buffers;
using Milena.Connect.Api;
using Milena.Schemas.Rules;

namespace Milena.Connect.Runtime;

/// <summary>Appends a value to a record's bytes.</summary>
/// <exception cref="DataException">The value does not fit the schema.</exception>
internal delegate void WriteData(object value, IBufferWriter<byte> destination);

/// <exception cref="DataException">The bytes do not match the schema.</exception>
/// <exception cref="FormatException">The codec finds that the bytes do not match the schema.</exception>
internal delegate object? ReadData(ReadOnlySpan<byte> data);

/// <summary>How data of one registered schema is read.</summary>
/// <param name="Schema">The schema of the values that are read.</param>
internal sealed record DataReader(Schema Schema, ReadData Read)
{
    /// <summary>The rules of the schema that run on the data before it is read; null if there are none.</summary>
    public DataRules? Rules { get; init; }
}
