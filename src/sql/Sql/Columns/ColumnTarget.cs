using System.Runtime.CompilerServices;
using Milena.Sql.Formats;

namespace Milena.Sql.Columns;

/// <summary>Stores the values of a JSON record in one row of a chunk's columns.</summary>
/// <param name="builders">The builder of each column; null for columns that the query does not need.</param>
internal struct ColumnTarget(ColumnBuilder?[] builders) : IJsonTarget
{
    private readonly long[]?[] _codes = Array.ConvertAll(builders, builder => builder?.Codes);

    public int Row { get; set; }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public readonly void SetCode(JsonStep step, long code) => _codes[step.Column]![Row] = code;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public readonly void SetText(int column, ReadOnlySpan<byte> bytes, int length, bool isAscii) =>
        builders[column]!.SetText(Row, bytes, length);

    public readonly bool TrySet(int column, object? value) => builders[column]!.TrySet(Row, value);

    public readonly void SetMissing(int column) => _codes[column]![Row] = Layout.Null;
}
