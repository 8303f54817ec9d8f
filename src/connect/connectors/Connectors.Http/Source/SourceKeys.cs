using Milena.Connect.Common;
using Milena.Platform;

namespace Milena.Connectors.Http;

/// <summary>
/// The source's settings. The names match castorm's Java HTTP connector; the paging, token and limit settings are
/// specific to Milena.
/// </summary>
internal static class SourceKeys
{
    public const string Topic = "kafka.topic";
    public const string InitialOffset = "http.offset.initial";
    public const string Method = "http.request.method";
    public const string Url = "http.request.url";
    public const string Headers = "http.request.headers";
    public const string SecretHeaders = "http.request.headers.sensitive";
    public const string Params = "http.request.params";
    public const string Body = "http.request.body";
    public const string Templates = "http.request.template.factory";
    public const string AuthType = "http.auth.type";
    public const string AuthClass = "http.auth";
    public const string User = "http.auth.user";
    public const string Secret = "http.auth.password";
    public const string Token = "http.auth.token";
    public const string TokenUrl = "http.auth.uri";
    public const string TokenPayload = "http.auth.payload";
    public const string TokenPath = "http.auth.tokenkeypath";
    public const string ConnectTimeout = "http.client.connection.timeout.millis";
    public const string ReadTimeout = "http.client.read.timeout.millis";
    public const string ConnectionTtl = "http.client.connection.ttl.millis";
    public const string ProxyHost = "http.client.proxy.host";
    public const string ProxyPort = "http.client.proxy.port";
    public const string ProxyUser = "http.client.proxy.username";
    public const string ProxySecret = "http.client.proxy.password";
    public const string MaxBytes = "http.response.max.bytes";
    public const string ProcessCodes = "http.response.policy.codes.process";
    public const string SkipCodes = "http.response.policy.codes.skip";
    public const string List = "http.response.list.pointer";
    public const string Record = "http.response.record.pointer";
    public const string OffsetPointers = "http.response.record.offset.pointer";
    public const string KeyPointers = "http.response.record.key.pointer";
    public const string TimePointer = "http.response.record.timestamp.pointer";
    public const string TimeParser = "http.response.record.timestamp.parser";
    public const string TimePattern = "http.response.record.timestamp.parser.pattern";
    public const string TimeZone = "http.response.record.timestamp.parser.zone";
    public const string Mapper = "http.response.record.mapper";
    public const string Order = "http.response.list.order.direction";
    public const string Filter = "http.record.filter.factory";
    public const string Timer = "http.timer";
    public const string Interval = "http.timer.interval.millis";
    public const string CatchUpInterval = "http.timer.catchup.interval.millis";
    public const string NextPointer = "http.page.next.pointer";
    public const string NextHeader = "http.page.next.header";
    public const string NextParam = "http.page.next.param";
    public const string OffsetParam = "http.page.offset.param";
    public const string NumberParam = "http.page.number.param";
    public const string FirstNumber = "http.page.number.first";

    private const string Package = "com.github.castorm.kafka.connect.";

    public static ConfigDefinition Definition() =>
    [
        new(Url, ConfigType.String, "What is asked for. ${offset.NAME} stands for a value of the last record.")
        {
            IsRequired = true, Importance = ConfigImportance.High, Group = "Request", Width = ConfigWidth.Long
        },
        new(Topic, ConfigType.String, "The topic for the records.")
        {
            IsRequired = true,
            Importance = ConfigImportance.High,
            Group = "Records",
        },
        new(Method, ConfigType.String, "The method of the requests.")
        {
            Default = "GET",
            Group = "Request",
            AllowedValues = ["GET", "POST", "PUT", "PATCH", "HEAD", "DELETE", "OPTIONS"]
        },
        new(Headers, ConfigType.String, "Headers of the requests: Name: Value, Name2: Value2.")
        {
            Default = "",
            Group = "Request",
        },
        new(SecretHeaders, ConfigType.Password, "The same for headers with secrets, such as X-Api-Key: …")
        {
            Group = "Request",
        },
        new(Params, ConfigType.String, "What follows the question mark: name=value & name2=value2. Values are encoded here.")
        {
            Default = "", Group = "Request"
        },
        new(Body, ConfigType.String, "The body of the requests.") { Default = "", Group = "Request" },
        DefineClassKey(
            Templates, "http.request.template.freemarker.BackwardsCompatibleFreeMarkerTemplateFactory",
            "http.request.template.freemarker.FreeMarkerTemplateFactory", "http.request.template.NoTemplateFactory"),
        new(InitialOffset, ConfigType.String, "Where to begin: timestamp=2026-01-01T00:00:00Z, name=value.")
        {
            Default = "", Importance = ConfigImportance.High, Group = "Request"
        },
        new(
            AuthType, ConfigType.String,
            "How the source identifies itself: by user and password, a token, a token that another address gives, or OAuth 2.0 client credentials.")
        {
            Default = "None",
            Group = "Authentication",
            AllowedValues = ["None", "Basic", "Token", "Token_Endpoint", "OAuth2"],
        },
        DefineClassKey(
            AuthClass,
            "http.auth.ConfigurableHttpAuthenticator",
            "http.auth.NoneHttpAuthenticator",
            "http.auth.BasicHttpAuthenticator"),
        new(User, ConfigType.String, "The user, for Basic.") { Default = "", Group = "Authentication" },
        new(Secret, ConfigType.Password, "The user's password.") { Default = "", Group = "Authentication" },
        new(Token, ConfigType.Password, "The token, for Token.") { Group = "Authentication" },
        new(TokenUrl, ConfigType.String, "The address that gives tokens, for Token_Endpoint.")
        {
            Default = "",
            Group = "Authentication",
        },
        new(TokenPayload, ConfigType.Password, "The JSON that is sent there.")
        {
            Default = "",
            Group = "Authentication",
        },
        new(TokenPath, ConfigType.String, "The member of its response with the token.")
        {
            Default = "access_token",
            Group = "Authentication",
        },
        .. OAuth2Keys.All(),
        new(ConnectTimeout, ConfigType.Long, "The longest wait for a connection.")
        {
            Default = "2000",
            Group = "Connection",
            Importance = ConfigImportance.Low,
            FindProblem = ConfigChecks.AtLeast(1)
        },
        new(ReadTimeout, ConfigType.Long, "The longest wait for a response, and for each part of it.")
        {
            Default = "2000",
            Group = "Connection",
            Importance = ConfigImportance.Low,
            FindProblem = ConfigChecks.AtLeast(1)
        },
        new(ConnectionTtl, ConfigType.Long, "How long a connection is used.")
        {
            Default = "300000",
            Group = "Connection",
            Importance = ConfigImportance.Low,
            FindProblem = ConfigChecks.AtLeast(1)
        },
        new(ProxyHost, ConfigType.String, "The proxy.")
        {
            Default = "",
            Group = "Connection",
            Importance = ConfigImportance.Low,
        },
        new(ProxyPort, ConfigType.Int, "Its port.")
        {
            Default = "3128",
            Group = "Connection",
            Importance = ConfigImportance.Low,
        },
        new(ProxyUser, ConfigType.String, "Its user.")
        {
            Default = "",
            Group = "Connection",
            Importance = ConfigImportance.Low,
        },
        new(ProxySecret, ConfigType.Password, "Its user's password.")
        {
            Default = "",
            Group = "Connection",
            Importance = ConfigImportance.Low,
        },
        new(MaxBytes, ConfigType.Long, "The largest response that is read, after decompression.")
        {
            Default = "67108864",
            Group = "Response",
            Importance = ConfigImportance.Low,
            FindProblem = ConfigChecks.AtLeast(1)
        },
        new(ProcessCodes, ConfigType.String, "The statuses whose responses have records.")
        {
            Default = "200..299", Group = "Response", Importance = ConfigImportance.Low, FindProblem = FindRangeProblem
        },
        new(SkipCodes, ConfigType.String, "The statuses whose responses are passed over. Others are errors.")
        {
            Default = "300..399", Group = "Response", Importance = ConfigImportance.Low, FindProblem = FindRangeProblem
        },
        new(List, ConfigType.String, "The list of records in a response: /items. A slash alone means the whole response.")
        {
            Default = "/", Importance = ConfigImportance.High, Group = "Response"
        },
        new(Record, ConfigType.String, "What becomes the value, within a record of the list.")
        {
            Default = "/",
            Group = "Response",
        },
        new(
            OffsetPointers,
            ConfigType.String,
            "Values for the next request, within a record: key=/id, timestamp=/updated, name=/place. "
            + "key and timestamp also tell which records are new.")
        {
            Default = "", Importance = ConfigImportance.High, Group = "Response"
        },
        new(KeyPointers, ConfigType.String, "The old way to name the key. Several are joined with a plus.")
        {
            Group = "Response", Importance = ConfigImportance.Low
        },
        new(TimePointer, ConfigType.String, "The old way to name the time.")
        {
            Group = "Response",
            Importance = ConfigImportance.Low,
        },
        DefineClassKey(
            TimeParser,
            "http.response.timestamp.EpochMillisOrDelegateTimestampParser",
            "http.response.timestamp.EpochMillisTimestampParser",
            "http.response.timestamp.DateTimeFormatterTimestampParser",
            "http.response.timestamp.NattyTimestampParser"),
        new(TimePattern, ConfigType.String, "How times are written. Left out, ISO 8601 and numbers of seconds or milliseconds are read.")
        {
            Group = "Response", Importance = ConfigImportance.Low
        },
        new(TimeZone, ConfigType.String, "The zone of times that name none.")
        {
            Default = "UTC", Group = "Response", Importance = ConfigImportance.Low,
            FindProblem = value =>
                TimeZoneInfo.TryFindSystemTimeZoneById(ZoneIds.ToSystemId((string)value), out _)
                    ? null
                    : "There is no such time zone"
        },
        DefineClassKey(
            Mapper,
            "http.record.SchemedKvSourceRecordMapper",
            "http.record.StringKvSourceRecordMapper",
            "http.record.JsonSourceRecordMapper"),
        new(Order, ConfigType.String, "The order of the list by time. IMPLICIT finds it out.")
        {
            Default = "IMPLICIT", Group = "Response", AllowedValues = ["ASC", "DESC", "IMPLICIT"]
        },
        DefineClassKey(
            Filter, "http.record.OffsetRecordFilterFactory", "http.record.OffsetTimestampRecordFilterFactory",
            "http.record.PassthroughRecordFilterFactory"),
        DefineClassKey(Timer, "timer.AdaptableIntervalTimer", "timer.FixedIntervalTimer"),
        new(Interval, ConfigType.Long, "The time between two requests.")
        {
            Default = "60000",
            Importance = ConfigImportance.High,
            Group = "Timer",
            FindProblem = ConfigChecks.AtLeast(0)
        },
        new(CatchUpInterval, ConfigType.Long, "The time between two requests while the records that come are old.")
        {
            Default = "30000", Group = "Timer", FindProblem = ConfigChecks.AtLeast(0)
        },
        new(
            NextPointer, ConfigType.String,
            "The link to the next page of a list in a response: /links/next. With http.page.next.param, it is a token.")
        {
            Group = "Pages"
        },
        new(NextHeader, ConfigType.Boolean, "Whether the next page is the one that the header Link names.")
        {
            Default = "false",
            Group = "Pages",
        },
        new(NextParam, ConfigType.String, "The parameter that takes the token of the next page.") { Group = "Pages" },
        new(
            OffsetParam, ConfigType.String,
            "A parameter that takes the number of records that were read, for services that count so. The list ends with an empty page.")
        {
            Group = "Pages"
        },
        new(NumberParam, ConfigType.String, "A parameter that takes the number of the page. The list ends with an empty page.") { Group = "Pages" },
        new(FirstNumber, ConfigType.Int, "The number of the first page.")
        {
            Default = "1",
            Group = "Pages",
            Importance = ConfigImportance.Low,
        },
    ];

    /// <summary>The class name without its package, for comparison.</summary>
    public static string GetClassName(ConfigValues config, string name) => RemovePackage(config.GetString(name));

    private static string RemovePackage(string name) => name[(name.LastIndexOf('.') + 1)..];

    public static string? FindRangeProblem(object value) =>
        ConfigChecks.CatchErrorMessage(() => StatusCodes.Parse((string)value));

    /// <summary>
    /// A setting that names a Java class in castorm's connector. Only the classes that ship with that connector are
    /// accepted.
    /// </summary>
    private static ConfigKey DefineClassKey(string name, params string[] classes)
    {
        var simpleNames = classes.Select(RemovePackage).ToList();
        var choices = string.Join(", ", simpleNames);
        return new(name, ConfigType.Class, $"One of {choices}.")
        {
            Default = Package + classes[0],
            Group = "Parts",
            Importance = ConfigImportance.Low,
            FindProblem = FindClassProblem,
        };

        string? FindClassProblem(object value)
        {
            var isKnown = simpleNames.Contains(RemovePackage((string)value));
            return isKnown ? null : $"Classes of Java cannot run here. There are {choices}";
        }
    }
}
