using System.Text;

namespace Milena.Connectors.Http;

/// <summary>Builds the requests of the source, filling in values from the last record.</summary>
internal sealed class RequestTemplate
{
    private readonly HttpMethod _method;
    private readonly Template _url;
    private readonly List<(string Name, Template Value)> _params = [];
    private readonly List<(string Name, Template Value)> _headers = [];
    private readonly Template _body;
    private readonly string _mediaType;

    /// <exception cref="ConfigException">A template is wrong.</exception>
    public RequestTemplate(ConfigValues config)
    {
        _method = new HttpMethod(config.GetString(SourceKeys.Method).ToUpperInvariant());
        _url = ParseTemplate(config, SourceKeys.Url);
        _body = ParseTemplate(config, SourceKeys.Body);
        foreach (var param in Template.Split(config.GetString(SourceKeys.Params), '&')
            .Where(text => !string.IsNullOrWhiteSpace(text)))
        {
            var parts = Template.Split(param, '=').ToList();
            _params.Add((parts[0].Trim(), Template.Parse(string.Join('=', parts.Skip(1)).Trim())));
        }

        foreach (var name in new[] { SourceKeys.Headers, SourceKeys.SecretHeaders })
        {
            foreach (var header in HeaderList.Parse(name, config.Find(name) ?? "", ','))
            {
                _headers.Add((header.Key, Template.Parse(header.Value)));
            }
        }

        var type = _headers.FirstOrDefault(
            header => header.Name.Equals("Content-Type", StringComparison.OrdinalIgnoreCase)).Value?.Text;
        var looksLikeJson = _body.Text.TrimStart() is ['{' or '[', ..];
        var inferredType = looksLikeJson ? "application/json" : "text/plain; charset=utf-8";
        _mediaType = type ?? inferredType;
        if (type is null && _body.Text.Length > 0)
        {
            _headers.Add(("Content-Type", Template.Parse(_mediaType)));
        }

        if (!_headers.Any(header => header.Name.Equals("Accept", StringComparison.OrdinalIgnoreCase)))
        {
            _headers.Add(("Accept", Template.Parse("application/json, */*;q=0.5")));
        }

        Addresses.CheckTemplate(SourceKeys.Url, _url);
    }

    /// <summary>
    /// Whether requests contain the offset. Otherwise the service responds with the same list each time.
    /// </summary>
    public bool UsesOffset =>
        _url.HasPlaceholders
        || _body.HasPlaceholders
        || _params.Concat(_headers).Any(param => param.Value.HasPlaceholders);

    /// <param name="offset">
    /// The values to fill in. Parameters and headers that need a missing value are omitted.
    /// </param>
    /// <param name="page">The URL of the next page, which replaces the configured URL and parameters; or null.</param>
    /// <param name="pageParams">The query parameters that select the page.</param>
    /// <exception cref="ConnectException">
    /// The URL or the body needs a value that the offset does not have yet.
    /// </exception>
    public HttpCall CreateCall(
        IReadOnlyDictionary<string, string?> offset, Uri? page, IReadOnlyList<KeyValuePair<string, string>> pageParams)
    {
        var address = page ?? BuildAddress(offset, pageParams);
        var headers = new List<KeyValuePair<string, string>>();
        foreach (var (name, template) in _headers)
        {
            if (template.Fill(offset, HeaderList.ReplaceControlCharacters) is { } value)
            {
                headers.Add(KeyValuePair.Create(name, value));
            }
        }

        byte[]? body = null;
        if (_body.Text.Length > 0)
        {
            var text = BuildBody(offset) ?? throw CreateMissingValueError(SourceKeys.Body, _body, offset);
            body = Encoding.UTF8.GetBytes(text);
        }

        return new HttpCall(_method, address) { Headers = headers, Body = body };
    }

    private static Template ParseTemplate(ConfigValues config, string name)
    {
        try
        {
            return Template.Parse(config.GetString(name));
        }
        catch (ConfigException e)
        {
            throw new ConfigException($"{name}: {e.Message}", e);
        }
    }

    private static ConnectException CreateMissingValueError(
        string setting, Template template, IReadOnlyDictionary<string, string?> offset) =>
        new(
            $"{setting} needs a value for {template.ListMissingProperties(offset)}, and no record was read yet. Set the first one: {SourceKeys.InitialOffset}: "
            + $"{template.ListMissingProperties(offset).Split(", ")[0]}=…");

    private Uri BuildAddress(
        IReadOnlyDictionary<string, string?> offset, IReadOnlyList<KeyValuePair<string, string>> pageParams)
    {
        var text = _url.Fill(offset, Uri.EscapeDataString)
            ?? throw CreateMissingValueError(SourceKeys.Url, _url, offset);
        if (_url.HasPlaceholders)
        {
            Addresses.RejectDotSegments(text);
        }

        var fragmentStart = text.IndexOf('#', StringComparison.Ordinal);
        if (fragmentStart >= 0)
        {
            text = text[..fragmentStart];
        }

        var query = BuildQuery(offset, pageParams);
        if (query.Length > 0)
        {
            var separator = text.Contains('?', StringComparison.Ordinal) ? "&" : "?";
            text = $"{text}{separator}{query}";
        }

        return Addresses.Parse(SourceKeys.Url, text);
    }

    private string BuildQuery(
        IReadOnlyDictionary<string, string?> offset, IReadOnlyList<KeyValuePair<string, string>> pageParams)
    {
        var parameters = new List<KeyValuePair<string, string>>();
        foreach (var (name, template) in _params)
        {
            var value = template.Fill(offset, escape: text => text);
            if (value is not null && !pageParams.Any(pageParam => pageParam.Key == name))
            {
                parameters.Add(KeyValuePair.Create(name, value));
            }
        }

        parameters.AddRange(pageParams);
        var pairs = parameters.Select(pair => $"{Uri.EscapeDataString(pair.Key)}={Uri.EscapeDataString(pair.Value)}");
        return string.Join('&', pairs);
    }

    private string? BuildBody(IReadOnlyDictionary<string, string?> offset)
    {
        if (_mediaType.Contains("json", StringComparison.OrdinalIgnoreCase))
        {
            return _body.FillJson(offset);
        }

        if (_mediaType.Contains("urlencoded", StringComparison.OrdinalIgnoreCase))
        {
            return _body.Fill(offset, Uri.EscapeDataString);
        }

        return _body.Fill(offset, escape: value => value);
    }
}
