using Milena.Sql.Columns;

namespace Milena.Sql.Formats;

/// <summary>Receives the needed values of one record from <see cref="JsonScanner"/>.</summary>
/// <remarks>
/// A value may be set several times, and the last one counts. Implementations are structs, so that the scanner is
/// compiled once for each, and calls them inline.
/// </remarks>
internal interface IJsonTarget
{
    /// <summary>Sets a number or a boolean, encoded as the step's <see cref="Layout"/> defines.</summary>
    void SetCode(JsonStep step, long code);

    /// <param name="bytes">A buffer that starts with valid UTF-8 text. More bytes may follow.</param>
    void SetText(int column, ReadOnlySpan<byte> bytes, int length, bool isAscii);

    /// <returns>False if the target cannot hold the value.</returns>
    bool TrySet(int column, object? value);

    /// <summary>Sets a column for which the record has no field.</summary>
    void SetMissing(int column);
}
