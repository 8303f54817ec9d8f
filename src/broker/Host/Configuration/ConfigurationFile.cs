using System.Text;
using System.Text.RegularExpressions;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Milena.Settings;
using Milena.TextFiles;
using Milena.Wire;

namespace Milena.Host.Configuration;

/// <summary>The contents of a configuration file, in HOCON or, if its name ends in <c>.properties</c>, in Kafka's format.</summary>
/// <param name="Settings">By HOCON path or Kafka key, as on the command line.</param>
/// <param name="Hocon">The whole file, for what it says about Akka; empty where it is Kafka's.</param>
/// <param name="Unknown">
/// A warning for each unknown key of a properties file. Kafka accepts unknown keys too, because its plug-ins have their own.
/// </param>
internal sealed partial record ConfigurationFile(IReadOnlyList<KeyValuePair<string, string>> Settings, Config Hocon, IReadOnlyList<string> Unknown)
{
    private const string KafkaExtension = ".properties";

    public static ConfigurationFile None { get; } = new([], Config.Empty, []);

    /// <summary>A warning about the file's encoding; null for none.</summary>
    public string? Notice { get; private init; }

    /// <exception cref="StartupException">The file cannot be read, or what it says is not understood.</exception>
    public static ConfigurationFile Read(string path, SettingNames names)
    {
        var text = ReadText(path, out var notice);
        var hasBlocks = HoconBlock().Matches(text).Any(block => names.Blocks.Append("akka").Contains(block.Groups[1].Value));
        var file = path.EndsWith(KafkaExtension, StringComparison.OrdinalIgnoreCase) && !hasBlocks
            ? ReadProperties(path, text, names)
            : ReadHocon(path, text, names);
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
            return !text.Contains('\0', StringComparison.Ordinal)
                ? text
                : throw new StartupException($"The configuration file {path} is not text: save it as UTF-8.");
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
            var known = JavaProperties.Parse(text).ToLookup(one => names.IsOwn(one.Key) || SettingTable.Broker.Find(one.Key) is not null);
            return new ConfigurationFile(
                [.. known[true].Select(one => KeyValuePair.Create(one.Key, one.Value.Trim()))],
                Config.Empty,
                [.. known[false].Select(one => StaticSettings.Check(one.Key, one.Value)!).Distinct()]);
        }
        catch (FormatException e)
        {
            throw new StartupException($"The configuration file {path} cannot be understood: {e.Message}");
        }
    }

    private static ConfigurationFile ReadHocon(string path, string text, SettingNames names)
    {
        Config hocon;
        try
        {
            hocon = ConfigurationFactory.ParseString(text);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Akka's parser throws plain exceptions of several types; whatever it says is about the text of the file.
            throw new StartupException(
                $"The configuration file {path} is not valid HOCON: {e.Message.ReplaceLineEndings(" ").TrimEnd('.', ' ')}. "
                    + $"Where it is one of Kafka's, let its name end in {KafkaExtension}.");
        }

        if (hocon.IsEmpty)
        {
            return None;
        }

        if (hocon.Root.GetObject().Items.Keys.FirstOrDefault(root => root != "akka" && !names.Blocks.Contains(root)) is { } unknown)
        {
            throw new StartupException(
                $"Unknown key '{unknown}' in the configuration file: settings stand under {string.Join(", ", names.Blocks)} or akka. "
                    + $"Where the file is one of Kafka's, let its name end in {KafkaExtension}.");
        }

        var own = names.Blocks.Where(block => block != "kafka")
            .SelectMany(block => Flatten(hocon, block), (block, leaf) => KeyValuePair.Create($"{block}.{leaf.Key}", leaf.Value));
        return new ConfigurationFile([.. Flatten(hocon, "kafka"), .. own], hocon, []);
    }

    /// <summary>The leaves below a path; a quoted Kafka key is one name, an unquoted one is put together from its levels.</summary>
    private static List<KeyValuePair<string, string>> Flatten(Config config, string path)
    {
        var leaves = new List<KeyValuePair<string, string>>();
        if (config.HasPath(path))
        {
            Collect(config.GetValue(path), "", leaves);
        }

        return leaves;
    }

    private static void Collect(HoconValue value, string prefix, List<KeyValuePair<string, string>> leaves)
    {
        if (!value.IsObject())
        {
            leaves.Add(new(prefix, value.IsArray() ? string.Join(',', value.GetStringList()) : value.GetString()));
            return;
        }

        foreach (var (key, child) in value.GetObject().Items)
        {
            Collect(child, prefix.Length == 0 ? key.Trim('"') : $"{prefix}.{key.Trim('"')}", leaves);
        }
    }

    /// <summary>Matches the start of a HOCON block, which makes no sense in a properties file.</summary>
    [GeneratedRegex(@"^\s*([a-z]+)\s*\{", RegexOptions.Multiline)]
    private static partial Regex HoconBlock();
}
