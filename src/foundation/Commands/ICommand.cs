using System.CommandLine;

namespace Milena.Commands;

/// <summary>A command of the program <c>milena</c> that has its own help text.</summary>
public interface ICommand
{
    /// <summary>The words that select this command, such as <c>schema check</c>.</summary>
    string Name { get; }

    /// <summary>A line for the list of commands.</summary>
    string Summary { get; }

    /// <summary>The text that <c>--help</c> prints after the name.</summary>
    string Help { get; }

    /// <summary>The options, for <see cref="Arguments"/> and for completion. Each call returns new instances.</summary>
    IReadOnlyList<Option> Options => [];

    /// <param name="arguments">The arguments after the command's name.</param>
    /// <returns>The program's exit code.</returns>
    /// <remarks>
    /// For invalid arguments it throws an exception. The program prints it, and exits with
    /// <see cref="ExitCodes.Usage"/>.
    /// </remarks>
    Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal);
}

/// <summary>Where a command writes.</summary>
/// <param name="Output">For results.</param>
/// <param name="Errors">For error messages.</param>
public sealed record Terminal(TextWriter Output, TextWriter Errors)
{
    /// <summary>Reads what the user types; null where there is no user to ask, as in scripts.</summary>
    public Func<string?>? ReadLine { get; init; }

    /// <summary>Like <see cref="ReadLine"/>, but the input does not appear on the screen.</summary>
    public Func<string?>? ReadSecret { get; init; }

    /// <summary>Whether <see cref="Errors"/> is a screen, on which a progress line can be redrawn.</summary>
    public bool HasScreen { get; init; }

    /// <summary>
    /// Opens <see cref="Output"/> for binary data; null if it is a screen, which would interpret control bytes.
    /// </summary>
    public Func<Stream>? OpenBytes { get; init; }
}

/// <summary>How the program ends. Scripts and service managers rely on these numbers.</summary>
public static class ExitCodes
{
    public const int Success = 0;

    /// <summary>The node cannot continue, or a request or check has a negative result.</summary>
    public const int Failure = 1;

    /// <summary>The arguments, the configuration, a port or a directory is wrong.</summary>
    public const int Usage = 2;

    /// <summary>A server that the command needs does not respond, or refuses the login.</summary>
    public const int Unreachable = 3;

    /// <summary>A plan has changes, and the user has asked for an exit code that says so.</summary>
    public const int Differs = 4;
}
