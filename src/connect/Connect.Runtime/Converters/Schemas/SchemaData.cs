using System.Buffers;
using Milena.Connect.Api;
using Milena.Schemas.Rules;

namespace Milena.Connect.Runtime;

/// <summary>Appends a value to a record's bytes.</summary>
/// <exception cref="DataException">The value does not fit the schema.</exception>
internal delegate void WriteData(object value, IBufferWriter<byte> destination);

/// <exception cref="DataException">The bytes are no data of the schema.</exception>
/// <exception cref="FormatException">Likewise.</exception>
internal delegate object? ReadData(ReadOnlySpan<byte> data);

/// <summary>How data of one registered schema is read.</summary>
/// <param name="Schema">Of what is read.</param>
internal sealed record DataReader(Schema Schema, ReadData Read)
{
    /// <summary>What the data's schema has done to it before; null where that is nothing.</summary>
    public DataRules? Rules { get; init; }
}
