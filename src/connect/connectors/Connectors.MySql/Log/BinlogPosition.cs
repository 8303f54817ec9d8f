using System.Globalization;

namespace Milena.Connectors.MySql;

/// <summary>A place in the binary log of one server.</summary>
internal readonly record struct BinlogPosition(string File, long Position)
{
    /// <summary>Files are numbered after their last dot, and the number may outgrow its six digits.</summary>
    private long FileNumber => long.Parse(File.AsSpan(File.LastIndexOf('.') + 1), CultureInfo.InvariantCulture);

    public bool IsBefore(BinlogPosition other) =>
        File == other.File ? Position < other.Position : FileNumber < other.FileNumber;

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{File}:{Position}");
}
