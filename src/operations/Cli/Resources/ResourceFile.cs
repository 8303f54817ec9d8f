using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Access;
using Milena.Operations.Resources;
using Milena.Operations.Schemas;
using Milena.Operations.Sql;
using Milena.TextFiles;
using TextPlace = Milena.TextFiles.TextPlace;

namespace Milena.Cli.Resources;

/// <summary>Reads a file with resources. <see cref="ResourceWriter"/> writes one.</summary>
internal sealed class ResourceFile
{
    private static readonly string[] SchemaKeys = ["type", "schema", "references", "metadata", "rule-set"];

    private readonly List<FileMistake> _errors = [];
    private readonly string _folder;

    private ResourceFile(string path) => _folder = Path.GetDirectoryName(path) ?? "";

    /// <summary>The keys by which a rule names resources. The cluster has no name.</summary>
    public static IReadOnlyDictionary<string, AclResourceType> RuleKeys { get; } = new Dictionary<string, AclResourceType>
    {
        ["topics"] = AclResourceType.Topic,
        ["groups"] = AclResourceType.Group,
        ["transactional-ids"] = AclResourceType.TransactionalId,
        ["delegation-tokens"] = AclResourceType.DelegationToken,
        ["users"] = AclResourceType.User,
    };

    /// <exception cref="CommandException">The file cannot be read, or has mistakes. The message has a line for each.</exception>
    public static ResourceSet Read(string path)
    {
        var file = new ResourceFile(path);
        var set = file.Try(() => file.SetOf(UserFiles.Read(path, YamlValue.Parse)));
        if (file._errors.Count != 0)
        {
            throw new CommandException(
                string.Join('\n',
                    file._errors.OrderBy(mistake => mistake.Line).Select(mistake => $"{path}, line {mistake.Line}: {mistake.Message}").Distinct()));
        }

        return set!;
    }

    private static T? Optional<T>(Dictionary<string, YamlValue> fields, string key, Func<YamlValue, T> read) =>
        fields.TryGetValue(key, out var value) ? read(value) : default;

    private static YamlValue Required(YamlValue owner, Dictionary<string, YamlValue> fields, string key) =>
        fields.GetValueOrDefault(key) ?? throw owner.Mistake($"The key '{key}' is missing.");

    private static string NameIn(YamlValue value)
    {
        if (value.Text.Length <= 0)
        {
            throw value.Mistake($"'{value.Name}' is empty.");
        }

        return value.Text;
    }

    private static bool Flag(YamlValue value) => value.OneOf("true", "false") == "true";

    private static string Compatibility(YamlValue value) => value.OneOf(RegistrySetting.Compatibility.Values);

    private static List<RuleResource> RulesOf(YamlValue rule)
    {
        var fields = rule.Fields(["user", "allow", "deny", .. RuleKeys.Keys, "cluster", "prefixed", "host"]);
        if (fields.ContainsKey("allow") == fields.ContainsKey("deny"))
        {
            throw rule.Mistake("An ACL has either 'allow' or 'deny'.");
        }

        var user = NameIn(Required(rule, fields, "user"));
        var host = Optional(fields, "host", NameIn) ?? "*";
        var (permission, words) =
            fields.TryGetValue("allow", out var allowed) ? (AclPermission.Allow, allowed) : (AclPermission.Deny, fields["deny"]);
        var scope = new AccessScope
        {
            Topics = Names("topics"),
            Groups = Names("groups"),
            TransactionalIds = Names("transactional-ids"),
            IncludesCluster = Optional(fields, "cluster", Flag),
            ArePrefixes = Optional(fields, "prefixed", Flag),
        };
        // A scope has no tokens and users. Their rules are those that groups of these names would get.
        var others = RuleKeys.Where(key => key.Value is AclResourceType.DelegationToken or AclResourceType.User && Names(key.Key).Count > 0)
            .SelectMany(key => Grant(new() { Groups = Names(key.Key), ArePrefixes = scope.ArePrefixes })
                .Select(aclRule => aclRule with { ResourceType = key.Value }))
            .ToList();
        return [.. (scope.IsEmpty && others.Count > 0 ? [] : Grant(scope)).Concat(others).Select(aclRule => new RuleResource(aclRule, rule.Line))];

        List<string> Names(string key) => Optional(fields, key, names => names.Items.Select(NameIn).ToList()) ?? [];

        IReadOnlyList<AclRule> Grant(AccessScope some)
        {
            try
            {
                return AccessGrant.RulesFor(user, words.Items.Select(word => word.Text), some, permission, host);
            }
            catch (FormatException e)
            {
                throw words.Mistake(e.Message);
            }
        }
    }

    private static QuotaResource QuotaOf(YamlValue quota)
    {
        var fields = quota.Fields("user", "client-id", "ip", "limits");
        var entity = new QuotaEntity(Optional(fields, "user", NameIn), Optional(fields, "client-id", NameIn), Optional(fields, "ip", NameIn));
        var limits = Required(quota, fields, "limits").Fields(AccessAdministration.QuotasOf(entity));
        if (entity == new QuotaEntity())
        {
            throw quota.Mistake("Say whose quota it is: user, client-id, both, or ip.");
        }

        return new(entity, limits.ToDictionary(limit => limit.Key, limit => NumberIn(limit.Value)), quota.Line);

        static double NumberIn(YamlValue value)
        {
            if (!double.TryParse(value.Text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) || !double.IsFinite(number))
            {
                throw value.Mistake($"'{value.Name}' is a number.");
            }

            return number;
        }
    }

    private static SchemaLink LinkOf(YamlValue link)
    {
        var fields = link.Fields("name", "subject", "version");
        return new(NameIn(Required(link, fields, "name")), NameIn(Required(link, fields, "subject")), fields.GetValueOrDefault("version")?.Count);
    }

    private ResourceSet SetOf(YamlValue root)
    {
        if (!root.IsMap)
        {
            throw root.Mistake("The file has no section, such as 'topics:'.");
        }

        var fields = root.Fields([.. ResourceServers.Kinds, "registry"]);
        var set = new ResourceSet
        {
            Cluster = Section("cluster", cluster => new SettingsResource("", SettingsOf(cluster.Fields("settings")), cluster.Line)),
            Topics = Named("topics", TopicOf),
            Groups = Named("groups", group => new SettingsResource(group.Name, SettingsOf(group.Fields("settings")), group.Line)),
            Users = Named("users", UserOf),
            Rules = Listed("rules", RulesOf)?.SelectMany(rules => rules).ToList(),
            Quotas = Listed("quotas", QuotaOf),
            Compatibility = Section("registry", registry => Optional(registry.Fields("compatibility"), "compatibility", Compatibility)),
            Schemas = Named("schemas", SubjectOf),
            Connectors = Named("connectors", ConnectorOf),
            Sql = Section("sql", sql => (sql.IsMap ? [sql] : sql.Items).SelectMany(StatementsOf).ToList()),
        };
        _errors.AddRange((set.Quotas ?? []).GroupBy(quota => quota.Entity).SelectMany(same =>
            same.Skip(1).Select(again => new FileMistake(again.Line, $"Line {same.First().Line} already has the quota of these names."))));
        return set;

        T? Section<T>(string key, Func<YamlValue, T?> read)
            where T : class => Try(() => Optional(fields, key, read));

        List<T>? Named<T>(string key, Func<YamlValue, T> read)
            where T : class => Section(key, section => Each(
                section.Entries.Select(entry => entry.Value), value => value.Name.Length > 0
                    ? read(value)
                    : throw value.Mistake("The name is empty.")));

        List<T>? Listed<T>(string key, Func<YamlValue, T> read)
            where T : class => Section(key, section => Each(section.Items, read));
    }

    private List<T> Each<T>(IEnumerable<YamlValue> values, Func<YamlValue, T> read)
        where T : class => [.. values.Select(value => Try(() => read(value))).OfType<T>()];

    /// <summary>Notes a mistake and goes on, so that one run shows the mistakes of all resources.</summary>
    private T? Try<T>(Func<T?> read)
        where T : class
    {
        try
        {
            return read();
        }
        catch (FileMistake mistake)
        {
            _errors.Add(mistake);
            return null;
        }
    }

    private TopicResource TopicOf(YamlValue topic)
    {
        var fields = topic.Fields("partitions", "replicas", "settings");
        var partitions = fields.GetValueOrDefault("partitions")?.Count;
        var replicas = fields.GetValueOrDefault("replicas")?.Count;
        return !TopicNames.TryValidate(topic.Name, out var reason) ? throw topic.Mistake($"{reason}")
            : replicas > short.MaxValue ? throw fields["replicas"].Mistake($"'replicas' is at most {short.MaxValue}.")
            : new(topic.Name, partitions, replicas, SettingsOf(fields), topic.Line);
    }

    private UserResource UserOf(YamlValue user)
    {
        var fields = user.Fields("password", "mechanisms");
        var all = AccessAdministration.Mechanisms;
        var password = GivenOf(Required(user, fields, "password"));
        var names =
            Optional(fields, "mechanisms", list => list.Items.Select(item => item.OneOf([.. all.Select(AccessAdministration.NameOf)])).ToList());
        return password.Source is null ? throw fields["password"].Mistake("A password does not stand in the file. Write {env: NAME} or {file: PATH}.")
            : names is [] ? throw fields["mechanisms"].Mistake("A user needs a mechanism.")
            : new(user.Name, password, [.. all.Where(mechanism => names?.Contains(AccessAdministration.NameOf(mechanism)) != false)], user.Line);
    }

    private SubjectResource SubjectOf(YamlValue subject)
    {
        var fields = subject.Fields(["compatibility", "versions", .. SchemaKeys]);
        if (fields.ContainsKey("versions") && fields.Values.FirstOrDefault(value => SchemaKeys.Contains(value.Name)) is { } beside)
        {
            throw beside.Mistake($"'{beside.Name}' belongs into each of the versions.");
        }

        List<SchemaResource> versions = fields.TryGetValue("versions", out var list)
            ? [.. list.Items.Select(version => SchemaOf(version, version.Fields(["version", .. SchemaKeys])))]
            : SchemaKeys.Any(fields.ContainsKey) ? [SchemaOf(subject, fields)] : [];
        var numbered = versions.FindAll(version => version.Number is not null);
        if (numbered.Zip(numbered.Skip(1)).FirstOrDefault(pair => pair.Second.Number <= pair.First.Number).Second is { } early)
        {
            throw new FileMistake(early.Line, "The numbers of versions go up.");
        }

        return new(subject.Name, Optional(fields, "compatibility", Compatibility), versions, subject.Line);
    }

    private SchemaResource SchemaOf(YamlValue schema, Dictionary<string, YamlValue> fields)
    {
        var format = Optional(fields, "type", type => type.OneOf("AVRO", "JSON", "PROTOBUF")) ?? "AVRO";
        var definition = Required(schema, fields, "schema");
        return new(
            fields.GetValueOrDefault("version")?.Count,
            format,
            // JSON that a comment has cut short is invalid, and the registry refuses it.
            format == "PROTOBUF" ? CodeOf(definition, Comments.Json) : TextOf(definition),
            Optional(fields, "references", links => links.Items.Select(LinkOf).ToList()) ?? [],
            Optional(fields, "metadata", ObjectIn),
            Optional(fields, "rule-set", ObjectIn),
            schema.Line);

        string ObjectIn(YamlValue value)
        {
            // A variable holds it where it has a secret. Without the whole of it, the version cannot be distinguished from others.
            var isVariable = value.IsMap && value.Entries is [("env", _)];
            var text = isVariable && GivenOf(value) is var given
                ? given.Text ?? throw value.Mistake($"'{value.Name}' is needed, and {given.Source} does not exist.")
                : TextOf(value);
            try
            {
                if (JsonNode.Parse(text, documentOptions: new() { AllowDuplicateProperties = false }) is not JsonObject json)
                {
                    throw value.Mistake($"'{value.Name}' is the text of a JSON object.");
                }

                return json.ToJsonString();
            }
            catch (JsonException e)
            {
                throw value.Mistake($"'{value.Name}' is no JSON{(isVariable ? "." : $": {TextPlace.ReasonOf(e)}")}");
            }
        }
    }

    private ConnectorResource ConnectorOf(YamlValue connector)
    {
        var fields = connector.Fields("state", "settings");
        var settings = SettingsOf(fields);
        if (settings.Remove("name", out var name) && name.Text != connector.Name)
        {
            throw connector.Mistake("The setting 'name' differs from the connector's name. Leave it out.");
        }

        return new(
            connector.Name,
            Optional(fields, "state", state => state.OneOf("running", "paused", "stopped").ToUpperInvariant()),
            settings,
            connector.Line);
    }

    private IEnumerable<SqlResource> StatementsOf(YamlValue script)
    {
        var text = CodeOf(script, Comments.Sql);
        return SqlScript.Split(text).Select(statement =>
            new SqlResource(statement.Text, script.IsMap ? script.Line : script.TextLine + TextPlace.Of(text, statement.Start).Line - 1));
    }

    private Dictionary<string, Given> SettingsOf(Dictionary<string, YamlValue> fields) =>
        Optional(fields, "settings", settings => settings.Entries.ToDictionary(entry => entry.Key, entry => GivenOf(entry.Value))) ?? [];

    /// <summary>A pipeline gives a secret that it lacks as an empty variable, which would overwrite the one that the cluster has.</summary>
    private Given GivenOf(YamlValue value) => !value.IsMap ? new(value.Text) : LookUp(value) switch
    {
        { Text: "" } empty => throw value.Mistake($"'{value.Name}' comes from {empty.Source}, which is empty."),
        var given => given,
    };

    private Given LookUp(YamlValue value) => value.Entries switch
    {
        [("env", var name)] => new(Environment.GetEnvironmentVariable(NameIn(name)), $"the variable {name.Text}"),
        // Editors and echo end a file with a line break that is not meant.
        [("file", var path)] => new(ReadFile(path)?.TrimEnd('\r', '\n'), $"the file {path.Text}"),
        _ => throw value.Mistake($"'{value.Name}' takes one value, {{env: NAME}} or {{file: PATH}}. Put a value that begins with {{ in quotes."),
    };

    /// <summary>A text whose comments end with their line, so that no comment hides the lines after it.</summary>
    private string CodeOf(YamlValue value, Comments comments)
    {
        var text = TextFile.WithLineFeeds(TextOf(value));
        if (!value.IsMap && !CodeIn(text).SequenceEqual(CodeIn(TextFile.WithLineFeeds(value.UnfoldedText))))
        {
            throw value.Mistake($"YAML joins the lines of '{value.Name}', so that a comment hides the lines after it. Write '{value.Name}: |'.");
        }

        return text;

        IEnumerable<char> CodeIn(string code) => comments.Blank(code).Where(character => !char.IsWhiteSpace(character));
    }

    /// <summary>A schema or a script. These are printed and stored, so they do not come from variables.</summary>
    private string TextOf(YamlValue value) => !value.IsMap ? value.Text
        : value.Entries is [("file", var path)] ? ReadFile(path) ?? throw path.Mistake($"The file {path.Text} does not exist.")
        : throw value.Mistake($"'{value.Name}' takes text or {{file: PATH}}. Put JSON in quotes, or on the lines below a |.");

    /// <returns>Null if there is no such file.</returns>
    private string? ReadFile(YamlValue path)
    {
        try
        {
            var text = TextFile.DecodeUnicode(File.ReadAllBytes(Path.Combine(_folder, NameIn(path))), null, out var invalid);
            if (invalid is not null)
            {
                throw path.Mistake($"Line {invalid} of {path.Text} is not in UTF-8. Save it as UTF-8.");
            }

            return text;
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw path.Mistake($"The file {path.Text} cannot be read: {e.Message}");
        }
    }
}
