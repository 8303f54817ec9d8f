namespace Milena.Schemas.Build;

/// <summary>The kinds of messages. Users see and suppress them by these numbers, so the numbers never change.</summary>
internal enum Finding
{
    InvalidSchema = 1,
    Incompatible = 2,
    NoTypeInCSharp = 3,
    RegistryFailed = 4,
    WrongSetting = 5,
    NothingCompared = 6,
    ReleasedFileGone = 7,
    UnitChanged = 8,
}

/// <summary>Writes errors and warnings in the format that MSBuild and editors recognize.</summary>
internal sealed class BuildLog(TextWriter output)
{
    public bool HasErrors { get; private set; }

    /// <param name="line">Counted from 1.</param>
    public void Error(Finding finding, string file, string text, int line = 1)
    {
        HasErrors = true;
        WriteDiagnostic("error", finding, $"{file}({line})", text);
    }

    public void Warning(Finding finding, string file, string text) =>
        WriteDiagnostic("warning", finding, $"{file}(1)", text);

    /// <summary>Unlike a warning, this does not fail a build with <c>-warnaserror</c>.</summary>
    public void Info(Finding finding, string file, string text) => WriteDiagnostic("info", finding, $"{file}(1)", text);

    public void Message(string text) => output.WriteLine(text);

    private void WriteDiagnostic(string severity, Finding finding, string location, string text) =>
        output.WriteLine($"{location}: {severity} MILENA{(int)finding:D3}: {text.ReplaceLineEndings(" ")}");
}
