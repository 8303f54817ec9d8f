using System.Globalization;

namespace Milena.Connectors.MySql;

/// <summary>A position in the binary log of one server.</summary>
internal readonly record struct BinlogPosition(string File, long Position)
{
    /// <summary>
    /// The file name's numeric extension. It is compared as a number, because it may grow beyond six digits.
    /// </summary>
    private long FileNumber => long.Parse(File.AsSpan(File.LastIndexOf('.') + 1), CultureInfo.InvariantCulture);

    public bool IsBefore(BinlogPosition other) =>
        File == other.File ? Position < other.Position : FileNumber < other.FileNumber;

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{File}:{Position}");
}
