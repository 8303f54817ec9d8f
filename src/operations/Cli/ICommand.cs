namespace Milena.Cli;

/// <summary>One thing that the program <c>milena</c> does, and reads the arguments for by itself.</summary>
public interface ICommand
{
    /// <summary>The words that choose it, such as <c>schema check</c>.</summary>
    string Name { get; }

    /// <summary>A line for the list of commands.</summary>
    string Summary { get; }

    /// <summary>The text that <c>--help</c> prints behind the name.</summary>
    string Help { get; }

    /// <param name="arguments">Those behind the name.</param>
    /// <returns>The program's exit code.</returns>
    /// <remarks>Where the arguments cannot be used, it throws an exception that the program prints, and ends with <see cref="ExitCodes.Usage"/>.</remarks>
    Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal);
}

/// <summary>Where a command writes.</summary>
/// <param name="Output">What the user asked for.</param>
/// <param name="Errors">Why the user does not get it.</param>
public sealed record Terminal(TextWriter Output, TextWriter Errors)
{
    /// <summary>Reads what the user types; null where there is no user to ask, as in scripts.</summary>
    public Func<string?>? ReadLine { get; init; }

    /// <summary>As <see cref="ReadLine"/>, for what must not appear on the screen.</summary>
    public Func<string?>? ReadSecret { get; init; }

    /// <summary>Whether <see cref="Errors"/> is a screen, on which a line can be written again, as progress is.</summary>
    public bool HasScreen { get; init; }

    /// <summary>Opens <see cref="Output"/> for bytes that are no text; null where it is a screen, which would act on them.</summary>
    public Func<Stream>? OpenBytes { get; init; }
}

/// <summary>How the program ends. Scripts and service managers rely on these numbers.</summary>
public static class ExitCodes
{
    public const int Success = 0;

    /// <summary>The node cannot continue, or the answer to a question is no.</summary>
    public const int Failure = 1;

    /// <summary>The arguments, the configuration, a port or a directory is wrong.</summary>
    public const int Usage = 2;

    /// <summary>A server that the command needs does not answer, or refuses to.</summary>
    public const int Unreachable = 3;
}
