using System.Text.Json;
using Milena.Operations.Oidc;

namespace Milena.Cli.Logins;

/// <summary>
/// Stores the user's logins in a file that only the user can read. Methods throw <see cref="CommandException"/> on
/// failure.
/// </summary>
internal sealed class LoginStore(string path, TimeProvider time)
{
    private static readonly TimeSpan LockTimeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan LockRetry = TimeSpan.FromMilliseconds(50);

    public static LoginStore ForCurrentUser { get; } =
        new(Path.Combine(UserFiles.DataFolder, "logins.json"), TimeProvider.System);

    private JsonSerializerOptions JsonOptions => field ??=
        new(JsonSerializerDefaults.Web)
        {
            WriteIndented = true,
            RespectNullableAnnotations = true,
            RespectRequiredConstructorParameters = true,
        };

    public SavedLogin? Find(string server) => ReadLogins().Find(login => login.IsFor(server));

    public SavedLogin? Find(Uri request) => ReadLogins().FindLast(login => login.IsFor(request));

    /// <summary>Saves a login in place of the earlier ones for its brokers.</summary>
    public Task SaveAsync(SavedLogin login) =>
        RunUnderFileLockAsync(
            () => WriteLoginsAsync(
                ReadLogins().Where(other => !other.Brokers.Intersect(login.Brokers).Any()).Append(login)));

    /// <returns>The removed logins, with their newest tokens.</returns>
    public async Task<List<SavedLogin>> RemoveAsync(Predicate<SavedLogin> isChosen)
    {
        var removed = ReadLogins().FindAll(isChosen);
        if (removed.Count > 0)
        {
            await RunUnderFileLockAsync(() =>
            {
                var all = ReadLogins();
                removed = all.FindAll(isChosen);
                return WriteLoginsAsync(all.Except(removed));
            }).ConfigureAwait(false);
        }

        return removed;
    }

    /// <summary>The login's token, which is renewed first if that is due.</summary>
    public async Task<string> GetTokenAsync(SavedLogin login)
    {
        if (time.GetUtcNow() >= ReloadLogin(login).RenewAt)
        {
            await RunUnderFileLockAsync(() => RenewTokenAsync(ReloadLogin(login))).ConfigureAwait(false);
        }

        return ReloadLogin(login).Token;
    }

    private static CommandException CreateLoginEndedError(SavedLogin login, string reason) =>
        new($"The login has ended. {reason} Log in again: milena login --server {login}", ExitCodes.Unreachable);

    private SavedLogin ReloadLogin(SavedLogin login) =>
        ReadLogins().Find(other => other.Id == login.Id)
        ?? throw CreateLoginEndedError(login, "It was removed or replaced.");

    private async Task RenewTokenAsync(SavedLogin login)
    {
        var now = time.GetUtcNow();
        // Another process may have renewed the token while this one waited for the lock.
        var dueAt = login.RefreshToken is null ? login.ExpiresAt : login.RenewAt;
        if (now < dueAt)
        {
            return;
        }

        SavedLogin renewed;
        try
        {
            var refreshToken = login.RefreshToken
                ?? throw CreateLoginEndedError(login, "The identity provider gave no refresh token.");
            renewed = login.With(await login.CreateClient().RefreshAsync(refreshToken).ConfigureAwait(false), now);
        }
        catch (OidcException e) when (e.Error is null && time.GetUtcNow() < login.ExpiresAt)
        {
            // The provider is unreachable, but the token is still valid. Retry after half of its remaining lifetime.
            renewed = login with { RenewAt = now + ((login.ExpiresAt - now) / 2) };
        }
        catch (OidcException e) when (e.Error is null)
        {
            throw new CommandException($"The login cannot be renewed. {e.Message}", ExitCodes.Unreachable);
        }
        catch (OidcException e)
        {
            throw CreateLoginEndedError(login, e.Message);
        }

        await WriteLoginsAsync(ReadLogins().Select(other => other.Id == login.Id ? renewed : other))
            .ConfigureAwait(false);
    }

    private List<SavedLogin> ReadLogins() => File.Exists(path) ? UserFiles.Read(path, ParseLogins) : [];

    private List<SavedLogin> ParseLogins(byte[] json)
    {
        try
        {
            if (JsonSerializer.Deserialize<List<SavedLogin>>(json, JsonOptions) is not { } all || all.Contains(null!))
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

    private Task WriteLoginsAsync(IEnumerable<SavedLogin> logins) =>
        SecretFile.WriteAsync(path, JsonSerializer.Serialize(logins, JsonOptions));

    /// <summary>
    /// Serializes changes across processes, because a provider may revoke a login whose refresh token is reused.
    /// </summary>
    private async Task RunUnderFileLockAsync(Func<Task> change)
    {
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            await using var fileLock = await AcquireFileLockAsync().ConfigureAwait(false);
            await change().ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CommandException($"The file {path} cannot be written: {e.Message}");
        }
    }

    private async Task<FileStream> AcquireFileLockAsync()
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
