using System.Text.Json;
using Milena.Operations.Oidc;

namespace Milena.Cli.Logins;

/// <summary>The user's logins, in a file that only the user reads. Failures are <see cref="CommandException"/>s.</summary>
internal sealed class LoginStore(string path, TimeProvider time)
{
    private static readonly TimeSpan LockTimeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan LockRetry = TimeSpan.FromMilliseconds(50);

    public static LoginStore OfUser { get; } = new(Path.Combine(UserFiles.DataFolder, "logins.json"), TimeProvider.System);

    private JsonSerializerOptions Format => field ??=
        new(JsonSerializerDefaults.Web) { WriteIndented = true, RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true };

    public SavedLogin? Find(string server) => Read().Find(login => login.IsFor(server));

    public SavedLogin? Find(Uri request) => Read().FindLast(login => login.IsFor(request));

    /// <summary>Saves a login in place of the earlier ones for its brokers.</summary>
    public Task SaveAsync(SavedLogin login) =>
        LockedAsync(() => WriteAsync(Read().Where(other => !other.Brokers.Intersect(login.Brokers).Any()).Append(login)));

    /// <returns>The removed logins, with their newest tokens.</returns>
    public async Task<List<SavedLogin>> RemoveAsync(Predicate<SavedLogin> isChosen)
    {
        var removed = Read().FindAll(isChosen);
        if (removed.Count > 0)
        {
            await LockedAsync(() =>
            {
                var all = Read();
                removed = all.FindAll(isChosen);
                return WriteAsync(all.Except(removed));
            }).ConfigureAwait(false);
        }

        return removed;
    }

    /// <summary>The login's token, which is renewed first if that is due.</summary>
    public async Task<string> TokenAsync(SavedLogin login)
    {
        if (time.GetUtcNow() >= Current(login).RenewAt)
        {
            await LockedAsync(() => RenewAsync(Current(login))).ConfigureAwait(false);
        }

        return Current(login).Token;
    }

    private static CommandException Ended(SavedLogin login, string reason) =>
        new($"The login has ended. {reason} Log in again: milena login --server {login}", ExitCodes.Unreachable);

    private SavedLogin Current(SavedLogin login) => Read().Find(other => other.Id == login.Id) ?? throw Ended(login, "It was removed or replaced.");

    private async Task RenewAsync(SavedLogin login)
    {
        var now = time.GetUtcNow();
        // Another command may have renewed it while this one waited for the lock.
        var dueAt = login.RefreshToken is null ? login.ExpiresAt : login.RenewAt;
        if (now < dueAt)
        {
            return;
        }

        SavedLogin renewed;
        try
        {
            var refreshToken = login.RefreshToken ?? throw Ended(login, "The identity provider gave no refresh token.");
            renewed = login.With(await login.CreateClient().RefreshAsync(refreshToken).ConfigureAwait(false), now);
        }
        catch (OidcException e) when (e.Error is null && time.GetUtcNow() < login.ExpiresAt)
        {
            // The token outlasts a short outage of the provider.
            renewed = login with { RenewAt = now + ((login.ExpiresAt - now) / 2) };
        }
        catch (OidcException e) when (e.Error is null)
        {
            throw new CommandException($"The login cannot be renewed. {e.Message}", ExitCodes.Unreachable);
        }
        catch (OidcException e)
        {
            throw Ended(login, e.Message);
        }

        await WriteAsync(Read().Select(other => other.Id == login.Id ? renewed : other)).ConfigureAwait(false);
    }

    private List<SavedLogin> Read() => File.Exists(path) ? UserFiles.Read(path, Parse) : [];

    private List<SavedLogin> Parse(byte[] json)
    {
        try
        {
            if (JsonSerializer.Deserialize<List<SavedLogin>>(json, Format) is not { } all || all.Contains(null!))
            {
                throw new JsonException();
            }

            return all;
        }
        catch (JsonException e)
        {
            throw new FormatException("it is damaged. Delete it, and log in again.", e);
        }
    }

    private Task WriteAsync(IEnumerable<SavedLogin> logins) => SecretFile.WriteAsync(path, JsonSerializer.Serialize(logins, Format));

    /// <summary>Commands take turns, because a provider may end the login when a refresh token is used twice.</summary>
    private async Task LockedAsync(Func<Task> change)
    {
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            await using var fileLock = await LockAsync().ConfigureAwait(false);
            await change().ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CommandException($"The file {path} cannot be written: {e.Message}");
        }
    }

    private async Task<FileStream> LockAsync()
    {
        var file = $"{path}.lock";
        for (var waited = TimeSpan.Zero; ; waited += LockRetry)
        {
            try
            {
                return File.Open(file, FileMode.OpenOrCreate, FileAccess.Write, FileShare.None);
            }
            catch (IOException) when (waited < LockTimeout && File.Exists(file))
            {
                await Task.Delay(LockRetry).ConfigureAwait(false);
            }
        }
    }
}
