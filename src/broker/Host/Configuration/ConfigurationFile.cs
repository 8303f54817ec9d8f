using System.Text;
using System.Text.RegularExpressions;
using Akka.Configuration;
using Milena.Host.Configuration.Hocon;
using Milena.Platform;
using Milena.Settings;
using Milena.TextFiles;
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

    /// <summary>A warning about the file's encoding; null for none.</summary>
    public string? Notice { get; private init; }

    /// <summary>The file as it was read; null if there is no file.</summary>
    internal string? Text { get; private init; }

    /// <param name="knownText">The file's text; null to read it.</param>
    /// <param name="findVariable">Looks up an environment variable for a HOCON substitution.</param>
    /// <exception cref="StartupException">The file cannot be read or parsed.</exception>
    public static ConfigurationFile Read(
        string path, string? knownText, SettingNames names, Func<string, string?> findVariable)
    {
        string? notice = null;
        var text = knownText ?? ReadText(path, out notice);
        var hasBlocks = HoconBlock()
            .Matches(text)
            .Any(block => names.Blocks.Append(AkkaBlock).Contains(block.Groups[1].Value));
        if (path.EndsWith(KafkaExtension, StringComparison.OrdinalIgnoreCase) && !hasBlocks)
        {
            return ReadProperties(path, text, names) with { Notice = notice, Text = text };
        }

        return ReadHocon(path, text, names, findVariable) with { Notice = notice, Text = text };
    }

    /// <summary>
    /// Reads the file as Unicode if it is valid UTF-8 or has a byte order mark, and otherwise as Latin-1, like Kafka.
    /// </summary>
    /// <remarks>No other code page is tried, because a wrong guess would corrupt the passwords in the file.</remarks>
    private static string ReadText(string path, out string? notice)
    {
        try
        {
            var bytes = File.ReadAllBytes(path);
            var text = DecodeText(path, bytes, out notice);
            if (text.Contains('\0', StringComparison.Ordinal))
            {
                throw new StartupException($"The configuration file {path} is not text: save it as UTF-8.");
            }

            return text;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartupException($"The configuration file {path} cannot be read: {e.Message}");
        }
    }

    private static string DecodeText(string path, byte[] bytes, out string? notice)
    {
        var hasByteOrderMark = Encodings.FindMarked(bytes) is not null;
        var text = TextFile.DecodeUnicode(bytes, hasByteOrderMark ? Comments.Properties : null, out var invalidLine);
        if (invalidLine is null)
        {
            notice = null;
            return text;
        }

        if (hasByteOrderMark)
        {
            notice = $"{path} has a byte order mark and invalid bytes (line {invalidLine}), which are read as U+FFFD. Save it as UTF-8.";
            return text;
        }

        notice = $"{path} is not in UTF-8 (line {invalidLine}), and is read as ISO-8859-1, as Kafka does. If that is wrong, save it as UTF-8.";
        return Encoding.Latin1.GetString(bytes);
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
