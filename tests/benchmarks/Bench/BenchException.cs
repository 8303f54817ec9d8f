namespace Milena.Bench;

/// <summary>Ends the benchmark early with a one-line error message and an exit code.</summary>
public sealed class BenchException(string message, int exitCode) : Exception(message)
{
    /// <summary>A measurement failed: records were lost or refused.</summary>
    public const int Failed = 1;

    /// <summary>Nothing was measured: the arguments are wrong, or no broker responds.</summary>
    public const int Unusable = 2;

    public int ExitCode { get; } = exitCode;
}
