using System.CommandLine;
using System.Globalization;
using Milena.Cli.Services;

namespace Milena.Cli.SchemaFiles;

/// <summary>Prints a registered schema.</summary>
public sealed class SchemaGetCommand : ICommand
{
    private const string Latest = "latest";

    public string Name => "schema get";

    public string Summary => "print a registered schema";

    public string Help => """
        SUBJECT[:VERSION] [--registry URL] [--config FILE]

        Prints a version of a subject's schema: the newest one unless VERSION names another. The registry is http://127.0.0.1:8081 by default.
        FILE has settings with credentials, such as basic.auth.user.info=NAME:PASSWORD.

        Exit code: 0 it is printed, 1 there is no such version, 2 the arguments are wrong, 3 the registry does not respond.
        """;

    public IReadOnlyList<Option> Options => CommandOptions.WithValues("--registry", "--config");

    public async Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        var options = new Arguments(arguments, Options);
        var (subject, version) = SplitSubjectAndVersion(options.TheWord("SUBJECT"));
        var settings = ClientSettings.Read(options.Find("--config"), terminal.Errors.WriteLine);
        using var registry = new ServiceClient(Service.Registry, options.Find("--registry"), terminal, settings);
        await terminal.Output.WriteLineAsync(
            await registry.RequestAsync($"subjects/{Uri.EscapeDataString(subject)}/versions/{version}/schema"));
        return ExitCodes.Success;
    }

    /// <summary>
    /// Splits off a trailing version. Subjects may contain colons themselves, as <c>:.context:orders-value</c> does.
    /// </summary>
    internal static (string Subject, string Version) SplitSubjectAndVersion(string text)
    {
        var colon = text.LastIndexOf(':');
        if (colon <= 0)
        {
            return (text, Latest);
        }

        var suffix = text[(colon + 1)..];
        var isVersion = suffix == Latest
            || int.TryParse(suffix, NumberStyles.None, CultureInfo.InvariantCulture, out _);
        return isVersion ? (text[..colon], suffix) : (text, Latest);
    }
}
