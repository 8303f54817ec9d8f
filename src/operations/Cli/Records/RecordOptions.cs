using System.CommandLine;
using Milena.Cli.Services;
using Milena.Operations;
using Milena.Operations.Records;
using Milena.Schemas.Serdes;

namespace Milena.Cli.Records;

/// <summary>Options and helpers shared by the commands that read or write records.</summary>
internal static class RecordOptions
{
    public static Option<string?> Registry() =>
        new("--registry")
        {
            HelpName = "URL",
            Description = $"schema registry, for data with schemas  (default: {Service.Registry.Address})",
        };

    /// <param name="name">Such as <c>--key-format</c>.</param>
    public static Option<string?> Format(string name, string description, params string[] formats)
    {
        var option = new Option<string?>(name)
        {
            HelpName = "FORMAT",
            Description = $"{description}: {string.Join(", ", formats)}",
        };
        option.OneOf(formats);
        return option;
    }

    public static PartFormat ParseFormat(string? format) =>
        format is null ? PartFormat.Automatic : Enum.Parse<PartFormat>(format, ignoreCase: true);

    /// <param name="registry">The command's <see cref="Registry"/>.</param>
    /// <exception cref="CommandException">The URL or a setting is invalid.</exception>
    public static SchemaRegistryClient ConnectToRegistry(Session session, Option<string?> registry)
    {
        var urls = session.Get(registry) ?? session.Settings.Registry ?? Service.Registry.Address;
        var login = session.Settings.Services;
        try
        {
            return new SchemaRegistryClient(urls, new SchemaRegistryOptions
            {
                // Fail fast, because a user is waiting. Records without a schema are shown without the registry.
                Retries = 0,
                RequestTimeout = ResponseTimeout.FromSeconds(5),
                BasicAuth = login.BasicAuth,
                // Credentials in the URL (user:password@host) take precedence over the settings, as in other commands.
                BearerToken = login.BasicAuth is null && !urls.Contains('@') ? login.BearerToken : null,
                Handler = ServiceHttp.HandlerOf(
                    session.Settings, hasTls: urls.Contains("https:", StringComparison.OrdinalIgnoreCase)),
            });
        }
        catch (Exception e) when (e is FormatException or ArgumentException)
        {
            throw new CommandException($"--registry: {e.Message}");
        }
    }

    /// <summary>Formats a record as one human-readable line.</summary>
    public static string FormatLine(ShownRecord record) => SafeText.Line(string.Create(
        System.Globalization.CultureInfo.InvariantCulture,
        $"{record.Time.UtcDateTime:yyyy-MM-dd HH:mm:ss.fff}Z  {record.Partition}:{record.Offset}  {record.Key?.Text ?? "-"}  "
            + $"{record.Meaning ?? record.Damage ?? record.Value?.Text ?? "-"}"));
}
