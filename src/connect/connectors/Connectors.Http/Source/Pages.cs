using System.Globalization;
using System.Text.Json;

namespace Milena.Connectors.Http;

/// <summary>Finds the next page of a list: by a link, a token, or by counting records or pages.</summary>
internal sealed class Pages(ConfigValues config)
{
    private readonly JsonPointer? _nextPointer = config.Find(SourceKeys.NextPointer) is { Length: > 0 } pointer
        ? JsonPointer.Parse(pointer)
        : null;
    private readonly bool _usesLinkHeader = config.GetBoolean(SourceKeys.NextHeader);
    private readonly string? _nextParam = config.Find(SourceKeys.NextParam);
    private readonly string? _offsetParam = config.Find(SourceKeys.OffsetParam);
    private readonly string? _numberParam = config.Find(SourceKeys.NumberParam);
    private readonly int _firstNumber = config.GetInt(SourceKeys.FirstNumber);
    private string? _token;
    private long _recordCount;
    private int _pageCount;
    private long[] _previousPageHashes = [];

    /// <summary>The URL of the next page to request, or null to use the configured URL.</summary>
    public Uri? Link { get; private set; }

    private bool UsesCounters => _offsetParam is not null || _numberParam is not null;

    /// <summary>The query parameters that select the next page.</summary>
    public IReadOnlyList<KeyValuePair<string, string>> Params
    {
        get
        {
            var result = new List<KeyValuePair<string, string>>();
            AddParameter(result, _nextParam, _token);
            AddParameter(result, _offsetParam, _recordCount.ToString(CultureInfo.InvariantCulture));
            AddParameter(result, _numberParam, (_firstNumber + _pageCount).ToString(CultureInfo.InvariantCulture));
            return result;
        }
    }

    /// <summary>Resets paging so that the next request fetches the first page.</summary>
    public void Restart()
    {
        Link = null;
        _token = null;
        _recordCount = 0;
        _pageCount = 0;
        _previousPageHashes = [];
    }

    /// <summary>Finds the page after this one, and makes it the next to request.</summary>
    /// <returns>False if this was the last page.</returns>
    /// <exception cref="ConnectException">The next page is the same page, or is on another host.</exception>
    public bool MoveNext(HttpResponse response, JsonElement json, IReadOnlyList<Item> items)
    {
        if (UsesCounters)
        {
            return TryAdvanceCounters(response, items);
        }

        var next = _nextPointer?.Find(json) is { } found ? JsonPointer.ToText(found) : null;
        return _nextParam is not null ? TryAdvanceToken(response, next) : TryAdvanceLink(response, next);
    }

    private bool TryAdvanceCounters(HttpResponse response, IReadOnlyList<Item> items)
    {
        var hashes = items.Select(item => item.Hash).ToArray();
        if (hashes.Length > 0 && hashes.SequenceEqual(_previousPageHashes))
        {
            throw new ConnectException(
                $"{response.Service} responds with the same records again, and not with the next page: "
                + $"it does not know the parameter {_offsetParam ?? _numberParam}.");
        }

        _previousPageHashes = hashes;
        _recordCount += items.Count;
        _pageCount++;
        return items.Count > 0;
    }

    private bool TryAdvanceToken(HttpResponse response, string? token)
    {
        if (string.IsNullOrEmpty(token))
        {
            return false;
        }

        if (token == _token)
        {
            throw CreateRepeatedPageError(response);
        }

        _token = token;
        return true;
    }

    private bool TryAdvanceLink(HttpResponse response, string? linkInBody)
    {
        if (string.IsNullOrEmpty(linkInBody) || !Uri.TryCreate(response.Address, linkInBody, out var link))
        {
            link = _usesLinkHeader ? response.NextLink : null;
        }

        if (link is null)
        {
            return false;
        }

        if (link.Host == response.Address.Host
            && link.Scheme == Uri.UriSchemeHttp
            && response.Address.Scheme == Uri.UriSchemeHttps)
        {
            // Keep TLS: a service behind a proxy does not know that it is called over TLS.
            link = new UriBuilder(link) { Scheme = Uri.UriSchemeHttps, Port = response.Address.Port }.Uri;
        }

        if (!Addresses.AreSameService(response.Address, link))
        {
            throw new ConnectException(
                $"{response.Service} names a next page at another service, {ServiceCaller.GetOrigin(link)}. "
                + "It would get the headers of the requests, and is not asked.");
        }

        if (link == response.Address)
        {
            throw CreateRepeatedPageError(response);
        }

        Link = link;
        return true;
    }

    private static ConnectException CreateRepeatedPageError(HttpResponse response) =>
        new($"{response.Service} names the page that it has just sent as the next one.");

    private static void AddParameter(List<KeyValuePair<string, string>> list, string? name, string? value)
    {
        if (!string.IsNullOrEmpty(name) && value is not null)
        {
            list.Add(new(name, value));
        }
    }
}
