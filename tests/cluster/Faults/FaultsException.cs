namespace Milena.Faults;

/// <summary>
/// Reports invalid arguments or an unsupported machine before any fault is injected. The message is a single line.
/// </summary>
public sealed class FaultsException(string message) : Exception(message)
{
    public const int ExitCode = 2;
}
