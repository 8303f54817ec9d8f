using System.Text;

namespace Milena.Connectors.Files;

/// <summary>
/// The guesses that decide how a file is split into records. The offset stores them, because a new guess after an
/// append or an upgrade could differ, and the offset's count would then refer to other records.
/// </summary>
/// <param name="Charset">
/// Null for UTF-8, because a file that has only ASCII so far may continue in any code page.
/// </param>
/// <param name="Separator">Null unless it is a CSV file.</param>
/// <param name="Table">Null unless it is a CSV file.</param>
internal sealed record FileLayout(Encoding? Charset, char? Separator, TableStart? Table)
{
    public static FileLayout Unknown { get; } = new(Charset: null, Separator: null, Table: null);
}

/// <summary>Where the data rows of a CSV file begin.</summary>
/// <param name="Line">The line of the first row that was counted.</param>
/// <param name="HasNames">Whether the row above it was taken for the header.</param>
internal sealed record TableStart(long Line, bool HasNames);
