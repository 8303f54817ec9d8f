namespace Milena.Commands;

/// <summary>Ends a command. The program prints the message, which says in one line what to do.</summary>
/// <param name="exitCode">One of <see cref="ExitCodes"/>.</param>
public class CommandException(string message, int exitCode = ExitCodes.Usage) : Exception(message)
{
    public int ExitCode { get; } = exitCode;
}
