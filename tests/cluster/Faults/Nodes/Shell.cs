using Milena.Support;

namespace Milena.Faults.Nodes;

/// <summary>Runs the system's own small programs.</summary>
internal static class Shell
{
    /// <exception cref="InvalidOperationException">
    /// It could not be started, or ended with an error; the message has what it printed.
    /// </exception>
    public static void Run(string program, params string[] arguments)
    {
        if (TryRun(program, arguments) is { } error)
        {
            throw new InvalidOperationException($"{program} {string.Join(' ', arguments)}: {error}");
        }
    }

    /// <returns>Null when it succeeded, else what it printed about it.</returns>
    public static string? TryRun(string program, params string[] arguments)
    {
        try
        {
            var result = ExternalProgram.Run(program, arguments);
            return result.ExitCode == 0 ? null : result.Text.Trim();
        }
        catch (System.ComponentModel.Win32Exception e)
        {
            return e.Message;
        }
    }
}
