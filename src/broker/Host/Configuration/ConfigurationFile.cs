using System.Text;
using System.Text.RegularExpressions;
using Akka.Configuration;
using Milena.Host.Configuration.Hocon;
using Milena.Model;
using Milena.Settings;
using Milena.TextFiles;
using Milena.Wire;

namespace Milena.Host.Configuration;

/// <summary>The contents of a configuration file, in HOCON or, if its name ends in <c>.properties</c>, in Kafka's format.</summary>
/// <param name="Settings">By HOCON path or Kafka key, as on the command line.</param>
/// <param name="OfAkka">The file's block <c>akka</c>.</param>
/// <param name="Warnings">
/// A sentence for each value that a later line replaces, and for each unknown key of a properties file. Kafka accepts unknown keys too, because its
/// plug-ins have their own.
/// </param>
internal sealed partial record ConfigurationFile(IReadOnlyList<KeyValuePair<string, string>> Settings, Config OfAkka, IReadOnlyList<string> Warnings)
{
    private const string KafkaExtension = ".properties";
    private const string KafkaBlock = "kafka";
    private const string AkkaBlock = "akka";

    public static ConfigurationFile None { get; } = new([], Config.Empty, []);

    /// <summary>A warning about the file's encoding; null for none.</summary>
    public string? Notice { get; private init; }

    /// <param name="findVariable">The environment, for HOCON's substitutions.</param>
    /// <exception cref="StartupException">The file cannot be read, or what it says is not understood.</exception>
    public static ConfigurationFile Read(string path, SettingNames names, Func<string, string?> findVariable)
    {
        var text = ReadText(path, out var notice);
        var hasBlocks = HoconBlock().Matches(text).Any(block => names.Blocks.Append(AkkaBlock).Contains(block.Groups[1].Value));
        var file = path.EndsWith(KafkaExtension, StringComparison.OrdinalIgnoreCase) && !hasBlocks
            ? ReadProperties(path, text, names)
            : ReadHocon(path, text, names, findVariable);
        return file with { Notice = notice };
    }

    /// <summary>Unicode if the file is valid or has a byte order mark; else Latin-1, as Kafka reads its files.</summary>
    /// <remarks>No other code page is guessed, because the file has passwords.</remarks>
    private static string ReadText(string path, out string? notice)
    {
        try
        {
            var bytes = File.ReadAllBytes(path);
            var isMarked = Encodings.FindMarked(bytes) is not null;
            var text = TextFile.DecodeUnicode(bytes, isMarked ? Comments.Properties : null, out var line);
            notice = line is null ? null
                : isMarked ? $"{path} has a byte order mark and invalid bytes (line {line}), which are read as U+FFFD. Save it as UTF-8."
                : $"{path} is not in UTF-8 (line {line}), and is read as ISO-8859-1, as Kafka does. If that is wrong, save it as UTF-8.";
            text = line is null || isMarked ? text : Encoding.Latin1.GetString(bytes);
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

    private static ConfigurationFile ReadProperties(string path, string text, SettingNames names)
    {
        try
        {
            var known = JavaProperties.Parse(text).ToLookup(pair => names.IsOwn(pair.Key) || SettingTable.Broker.Find(pair.Key) is not null);
            return new ConfigurationFile(
                [.. known[true].Select(pair => KeyValuePair.Create(pair.Key, pair.Value.Trim()))],
                Config.Empty,
                [.. known[false].Select(setting => names.DescribeUnknown(setting.Key)).Distinct()]);
        }
        catch (FormatException e)
        {
            throw new StartupException($"The configuration file {path} cannot be understood: {e.Message}");
        }
    }

    private static ConfigurationFile ReadHocon(string path, string text, SettingNames names, Func<string, string?> findVariable)
    {
        try
        {
            var file = new HoconFile(text, findVariable);
            var blocks = file.Root.Fields;
            foreach (var (name, value) in blocks)
            {
                if (name != AkkaBlock && !names.Blocks.Contains(name))
                {
                    throw file.ErrorAt(
                        value.Position,
                        $"{KnownKeys.Describe(name, Spelling.FindMistyped(name, names.Blocks.Append(AkkaBlock)), "key")} "
                            + $"Settings stand under {string.Join(", ", names.Blocks)} or {AkkaBlock}.");
                }

                if (value is not (Value.Object or Value.Scalar { Text: null }))
                {
                    throw file.ErrorAt(value.Position, $"{name} takes a block of settings in braces.");
                }
            }

            // Kafka's block comes first, so that the others win where two names mean one setting.
            List<KeyValuePair<string, string>> settings =
            [
                .. from name in names.Blocks.OrderBy(name => name != KafkaBlock)
                   from leaf in blocks.GetValueOrDefault(name) is Value.Object block ? file.Flatten(block) : []
                   select KeyValuePair.Create(name == KafkaBlock ? leaf.Key : $"{name}.{leaf.Key}", leaf.Value),
            ];
            var akka = blocks.GetValueOrDefault(AkkaBlock) is Value.Object given
                ? ConfigurationFactory.ParseString($"{AkkaBlock} {HoconFile.Render(given)}")
                : Config.Empty;
            return new ConfigurationFile(settings, akka, [.. file.Warnings.Select(warning => $"{path}, {warning}")]);
        }
        catch (FormatException e)
        {
            var advice = HoconBlock().IsMatch(text) ? "" : $" Where the file is one of Kafka's, let its name end in {KafkaExtension}.";
            throw new StartupException($"The configuration file {path} cannot be used: {e.Message}{advice}");
        }
    }

    /// <summary>Matches the start of a HOCON block, which makes no sense in a properties file.</summary>
    [GeneratedRegex(@"(?:^|[\r\n])[ \t]*([a-z]+)\s*\{")]
    private static partial Regex HoconBlock();
}
