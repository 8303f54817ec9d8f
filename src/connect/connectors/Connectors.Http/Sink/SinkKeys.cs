using Milena.Connect.Common;

namespace Milena.Connectors.Http;

/// <summary>The settings of the sink: those of Aiven's connector, and Confluent's names for the same things.</summary>
internal static class SinkKeys
{
    public const string Url = "http.url";
    public const string ApiUrl = "http.api.url";
    public const string Method = "request.method";
    public const string AdditionalHeaders = "http.headers.additional";
    public const string MediaType = "http.headers.content.type";
    public const string Headers = "headers";
    public const string HeaderSeparator = "header.separator";
    public const string SecretHeaders = "sensitive.headers";
    public const string IdempotencyHeader = "http.idempotency.header";
    public const string AuthType = "http.authorization.type";
    public const string ConfluentAuthType = "auth.type";
    public const string StaticAuth = "http.headers.authorization";
    public const string User = "connection.user";
    public const string Secret = "connection.password";
    public const string BearerToken = "bearer.token";
    public const string TokenUrl = "oauth2.token.url";
    public const string TokenProperty = "oauth2.token.property";
    public const string TokenMode = "oauth2.client.auth.mode";
    public const string BodyFormat = "request.body.format";
    public const string Decimals = "decimal.format";
    public const string Batching = "batching.enabled";
    public const string BatchSize = "batch.max.size";
    public const string BatchPrefix = "batch.prefix";
    public const string BatchSuffix = "batch.suffix";
    public const string BatchSeparator = "batch.separator";
    public const string AsArray = "batch.json.as.array";
    public const string NullValues = "behavior.on.null.values";
    public const string Retries = "max.retries";
    public const string Backoff = "retry.backoff.ms";
    public const string RetryCodes = "retry.on.status.codes";
    public const string RejectCodes = "milena.reject.on.status.codes";
    public const string TimeoutSeconds = "http.timeout";
    public const string RequestTimeout = "http.request.timeout.ms";
    public const string ConnectTimeout = "http.connect.timeout.ms";
    public const string ProxyHost = "http.proxy.host";
    public const string ProxyPort = "http.proxy.port";
    public const string ProxyUser = "http.proxy.user";
    public const string ProxySecret = "http.proxy.password";
    public const string TrustAll = "http.ssl.trust.all.certs";

    public static ConfigDefinition Definition() =>
    [
        new(Url, ConfigType.String, "Where records are sent. ${topic}, ${key} and ${FIELD} stand for what a record has.")
        {
            Importance = ConfigImportance.High, Group = "Request", Width = ConfigWidth.Long
        },
        new(ApiUrl, ConfigType.String, "The same, with the defaults of Confluent's connector.")
        {
            Importance = ConfigImportance.High, Group = "Request", Width = ConfigWidth.Long
        },
        new(Method, ConfigType.String, "The method of the requests.")
        {
            Default = "POST",
            Importance = ConfigImportance.High,
            Group = "Request",
            AllowedValues = ["POST", "PUT", "PATCH", "DELETE"]
        },
        new(AdditionalHeaders, ConfigType.String, "Headers: name:value,name2:value2.")
        {
            Default = "",
            Group = "Request",
        },
        new(Headers, ConfigType.String, "Headers: name:value|name2:value2.") { Default = "", Group = "Request" },
        new(HeaderSeparator, ConfigType.String, "What stands between them.")
        {
            Default = "|", Group = "Request", Importance = ConfigImportance.Low,
            FindProblem = value => ((string)value).Length == 1 ? null : "It must be one character"
        },
        new(SecretHeaders, ConfigType.Password, "The same for headers with secrets, such as X-Api-Key:…")
        {
            Group = "Request",
        },
        new(MediaType, ConfigType.String, "The header Content-Type. Left out, it is that of the records.")
        {
            Group = "Request", Importance = ConfigImportance.Low
        },
        new(
            IdempotencyHeader, ConfigType.String,
            "The header with topic, partition and offset of a record, by which a service knows what it has had. Empty for none.")
        {
            Default = "Idempotency-Key", Group = "Request", Importance = ConfigImportance.Low
        },
        new(AuthType, ConfigType.String, "How the sink identifies itself.")
        {
            Importance = ConfigImportance.High,
            Group = "Authentication",
            AllowedValues = ["none", "static", "basic", "oauth2"]
        },
        new(ConfluentAuthType, ConfigType.String, "The same, with the words of Confluent's connector.")
        {
            Group = "Authentication", AllowedValues = ["NONE", "BASIC", "BEARER", "OAUTH2"]
        },
        new(StaticAuth, ConfigType.Password, "The header Authorization, for static.") { Group = "Authentication" },
        new(User, ConfigType.String, "The user, for basic.") { Group = "Authentication" },
        new(Secret, ConfigType.Password, "The user's password.") { Group = "Authentication" },
        new(BearerToken, ConfigType.Password, "The token, for BEARER.") { Group = "Authentication" },
        .. OAuth2Keys.All(),
        new(TokenUrl, ConfigType.String, "Another name of oauth2.access.token.url.")
        {
            Group = "Authentication",
            Importance = ConfigImportance.Low,
        },
        new(TokenProperty, ConfigType.String, "Another name of oauth2.response.token.property.")
        {
            Group = "Authentication", Importance = ConfigImportance.Low
        },
        new(TokenMode, ConfigType.String, "Another name of oauth2.client.authorization.mode.")
        {
            Group = "Authentication", Importance = ConfigImportance.Low, AllowedValues = ["header", "url"]
        },
        new(BodyFormat, ConfigType.String, "Whether texts are sent as they are, or as JSON texts in quotes. Everything else is JSON.")
        {
            Group = "Body", AllowedValues = ["string", "json"]
        },
        new(Decimals, ConfigType.String, "How decimals are written in JSON.")
        {
            Default = "BASE64", Group = "Body", Importance = ConfigImportance.Low, AllowedValues = ["BASE64", "NUMERIC"]
        },
        new(Batching, ConfigType.Boolean, "Whether a request has several records.")
        {
            Default = "false", Importance = ConfigImportance.High, Group = "Batches"
        },
        new(BatchSize, ConfigType.Int, "The most records in a request: 500 with batching.enabled, otherwise 1.")
        {
            Group = "Batches", FindProblem = ConfigChecks.AtLeast(1)
        },
        new(BatchPrefix, ConfigType.String, "What stands before the records of a request.") { Group = "Batches" },
        new(BatchSuffix, ConfigType.String, "What stands after them: a line break, or nothing with http.api.url.")
        {
            Group = "Batches",
        },
        new(BatchSeparator, ConfigType.String, "What stands between them: a line break, or a comma with http.api.url.")
        {
            Group = "Batches",
        },
        new(AsArray, ConfigType.Boolean, "Whether the records of a request are a JSON array.")
        {
            Default = "false",
            Group = "Batches",
        },
        new(NullValues, ConfigType.String, "What becomes of records without a value: they are left out, sent as DELETE, or rejected.")
        {
            Group = "Body", AllowedValues = ["ignore", "delete", "fail"]
        },
        new(Retries, ConfigType.Int, "How often a request is repeated before the task fails. Left out, it is repeated until it works.")
        {
            Group = "Delivery", FindProblem = ConfigChecks.AtLeast(0)
        },
        new(Backoff, ConfigType.Long, "The pause before the first repetition. It doubles each time, up to a minute.")
        {
            Default = "3000", Group = "Delivery", FindProblem = ConfigChecks.AtLeast(0)
        },
        new(RetryCodes, ConfigType.String, "The statuses after which a request is repeated: 400-499,503-.")
        {
            Default = HttpRetry.TemporaryStatuses,
            Group = "Delivery",
            Importance = ConfigImportance.Low,
            FindProblem = SourceKeys.FindRangeProblem
        },
        new(RejectCodes, ConfigType.String, "Further statuses with which the service refuses a record for its data. They are not retried.")
        {
            Default = "",
            Group = "Delivery",
            Importance = ConfigImportance.Low,
            FindProblem = SourceKeys.FindRangeProblem
        },
        new(TimeoutSeconds, ConfigType.Int, "The longest wait for a response, in seconds.")
        {
            Default = "30",
            Group = "Connection",
            Importance = ConfigImportance.Low,
            FindProblem = ConfigChecks.AtLeast(1)
        },
        new(RequestTimeout, ConfigType.Long, "The same in milliseconds.")
        {
            Group = "Connection", Importance = ConfigImportance.Low, FindProblem = ConfigChecks.AtLeast(1)
        },
        new(ConnectTimeout, ConfigType.Long, "The longest wait for a connection.")
        {
            Default = "30000",
            Group = "Connection",
            Importance = ConfigImportance.Low,
            FindProblem = ConfigChecks.AtLeast(1)
        },
        new(ProxyHost, ConfigType.String, "The proxy.") { Group = "Connection", Importance = ConfigImportance.Low },
        new(ProxyPort, ConfigType.Int, "Its port.")
        {
            Default = "3128",
            Group = "Connection",
            Importance = ConfigImportance.Low,
        },
        new(ProxyUser, ConfigType.String, "Its user.") { Group = "Connection", Importance = ConfigImportance.Low },
        new(ProxySecret, ConfigType.Password, "Its user's password.")
        {
            Group = "Connection",
            Importance = ConfigImportance.Low,
        },
        new(TrustAll, ConfigType.Boolean, "Whether every certificate is accepted. Not for production.")
        {
            Default = "false", Group = "Connection", Importance = ConfigImportance.Low
        },
    ];
}
