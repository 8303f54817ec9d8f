using System.Text.RegularExpressions;
using Akka.Configuration;
using Milena.Host.Configuration.Hocon;
using Milena.Platform;
using Milena.Platform.Text;
using Milena.Settings;
using Milena.Wire;

namespace Milena.Host.Configuration;

/// <summary>
/// The contents of a configuration file, in HOCON or, if its name ends in <c>.properties</c>, in Kafka's format.
/// </summary>
/// <param name="Settings">By HOCON path or Kafka key, as on the command line.</param>
/// <param name="OfAkka">The file's block <c>akka</c>.</param>
/// <param name="Warnings">
/// A warning for each value that a later line replaces, and for each unknown key of a properties file. Kafka accepts
/// unknown keys too, because its plug-ins have their own.
/// </param>
internal sealed partial record ConfigurationFile(
    IReadOnlyList<KeyValuePair<string, string>> Settings, Config OfAkka, IReadOnlyList<string> Warnings)
{
    private const string KafkaExtension = ".properties";
    private const string KafkaBlock = "kafka";
    private const string AkkaBlock = "akka";

    public static ConfigurationFile None { get; } = new([], Config.Empty, []);

    /// <summary>The file as it was read; null if there is no file.</summary>
    internal string? Text { get; private init; }

    /// <param name="knownText">The file's text; null to read it.</param>
    /// <param name="findVariable">Looks up an environment variable for a HOCON substitution.</param>
    /// <exception cref="StartupException">The file cannot be read or parsed.</exception>
    public static ConfigurationFile Read(
        string path, string? knownText, SettingNames names, Func<string, string?> findVariable)
    {
        var text = knownText ?? ReadText(path);
        var hasBlocks = HoconBlock()
            .Matches(text)
            .Any(block => names.Blocks.Append(AkkaBlock).Contains(block.Groups[1].Value));
        if (path.EndsWith(KafkaExtension, StringComparison.OrdinalIgnoreCase) && !hasBlocks)
        {
            return ReadProperties(path, text, names) with { Text = text };
        }

        return ReadHocon(path, text, names, findVariable) with { Text = text };
    }

    private static string ReadText(string path)
    {
        try
        {
            return TextFile.Read(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or EncodingException)
        {
            throw new StartupException($"The configuration file {path} cannot be read: {e.Message}");
        }
    }

    private static ConfigurationFile ReadProperties(string path, string text, SettingNames names)
    {
        try
        {
            List<KeyValuePair<string, string>> settings = [];
            List<string> warnings = [];
            foreach (var (key, value) in JavaProperties.Parse(text))
            {
                if (names.IsNodeSetting(key) || SettingTable.Broker.Find(key) is not null)
                {
                    settings.Add(new(key, value.Trim()));
                }
                else
                {
                    warnings.Add(names.DescribeUnknown(key));
                }
            }

            return new ConfigurationFile(settings, Config.Empty, [.. warnings.Distinct()]);
        }
        catch (FormatException e)
        {
            throw new StartupException($"The configuration file {path} cannot be understood: {e.Message}");
        }
    }

    private static ConfigurationFile ReadHocon(
        string path, string text, SettingNames names, Func<string, string?> findVariable)
    {
        try
        {
            var file = new HoconFile(text, findVariable);
            ValidateTopLevelBlocks(file, names);
            var settings = FlattenBlocks(file, names);
            var akka = Config.Empty;
            if (file.Root.Fields.GetValueOrDefault(AkkaBlock) is Value.Object akkaBlock)
            {
                akka = ConfigurationFactory.ParseString($"{AkkaBlock} {HoconFile.Render(akkaBlock)}");
            }

            return new ConfigurationFile(settings, akka, [.. file.Warnings.Select(warning => $"{path}, {warning}")]);
        }
        catch (FormatException e)
        {
            var advice = HoconBlock().IsMatch(text)
                ? ""
                : $" Where the file is one of Kafka's, let its name end in {KafkaExtension}.";
            throw new StartupException($"The configuration file {path} cannot be used: {e.Message}{advice}");
        }
    }

    private static void ValidateTopLevelBlocks(HoconFile file, SettingNames names)
    {
        foreach (var (name, value) in file.Root.Fields)
        {
            if (name != AkkaBlock && !names.Blocks.Contains(name))
            {
                var suggestion = Spelling.FindMistyped(name, names.Blocks.Append(AkkaBlock));
                throw file.ErrorAt(
                    value.Position,
                    $"{KnownKeys.Describe(name, suggestion, "key")} "
                        + $"Settings stand under {string.Join(", ", names.Blocks)} or {AkkaBlock}.");
            }

            if (value is not (Value.Object or Value.Scalar { Text: null }))
            {
                throw file.ErrorAt(value.Position, $"{name} takes a block of settings in braces.");
            }
        }
    }

    private static List<KeyValuePair<string, string>> FlattenBlocks(HoconFile file, SettingNames names)
    {
        List<KeyValuePair<string, string>> settings = [];

        // Read the kafka block first. If another block has the same setting under another name, that block wins.
        foreach (var name in names.Blocks.OrderBy(name => name != KafkaBlock))
        {
            if (file.Root.Fields.GetValueOrDefault(name) is Value.Object block)
            {
                var prefix = name == KafkaBlock ? "" : $"{name}.";
                settings.AddRange(
                    file.Flatten(block).Select(leaf => KeyValuePair.Create(prefix + leaf.Key, leaf.Value)));
            }
        }

        return settings;
    }

    /// <summary>Matches the start of a HOCON block, which makes no sense in a properties file.</summary>
    [GeneratedRegex(@"(?:^|[\r\n])[ \t]*([a-z]+)\s*\{")]
    private static partial Regex HoconBlock();
}
