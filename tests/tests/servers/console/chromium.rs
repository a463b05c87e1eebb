//! A headless Chromium with one tab, driven by the DevTools protocol over a pipe.

use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc;

use anyhow::{Context as _, Result, bail, ensure};
use serde_json::{Value, json};

/// Chromium reads commands from descriptor 3, and answers on 4.
///
/// Its headless shell is preferred, because the full browser also draws its own window. `RenderDocument` would set up a
/// new frame for each page. Together they nearly double the processor time of a test.
const LAUNCH: &str = r#"
program=$(command -v chromium-headless-shell || command -v chromium || command -v chromium-browser) ||
  { echo "Chromium is not on PATH: run tests/testbed/servers/install" >&2; exit 1; }
exec "$program" --headless --no-sandbox --disable-gpu --disable-dev-shm-usage --no-first-run --no-proxy-server \
  --disable-background-networking --disable-component-update --disable-extensions --hide-scrollbars \
  --disable-features=BackForwardCache,RenderDocument --remote-debugging-pipe --user-data-dir="$0/chromium" about:blank \
  3<&0 4>&1 </dev/null >"$0/logs/chromium.log" 2>&1
"#;

pub struct Chromium {
    process: Child,
    messages: mpsc::Receiver<Value>,
    calls: u64,
    tab: Option<String>,
    /// Script errors, violations of the content security policy, dialogs, and missing assets.
    problems: Vec<String>,
}

impl Chromium {
    /// `folder` is the world's.
    pub fn start(folder: &Path) -> Result<Chromium> {
        let mut process = Command::new("sh")
            .args(["-c", LAUNCH])
            .arg(folder)
            .env("HOME", folder)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()?;
        let output = BufReader::new(process.stdout.take().unwrap());
        let (sender, messages) = mpsc::channel();
        std::thread::spawn(move || {
            let mut all = output.split(0).map_while(Result::ok);
            all.try_for_each(|message| sender.send(serde_json::from_slice(&message).unwrap()).ok())
        });
        let mut browser = Chromium {
            process,
            messages,
            calls: 0,
            tab: None,
            problems: Vec::new(),
        };
        let target = browser.call("Target.createTarget", json!({"url": "about:blank"}))?;
        let attach = json!({"targetId": target["targetId"], "flatten": true});
        browser.tab = browser.call("Target.attachToTarget", attach)?["sessionId"]
            .as_str()
            .map(str::to_owned);
        for domain in ["Page", "Runtime", "Log"] {
            browser.call(&format!("{domain}.enable"), json!({}))?;
        }
        browser.call("Emulation.setFocusEmulationEnabled", json!({"enabled": true}))?;
        let helpers = json!({"source": include_str!("page.js")});
        browser.call("Page.addScriptToEvaluateOnNewDocument", helpers)?;
        browser.resize(1280)?;
        Ok(browser)
    }

    /// A browser with a profile of its own. It takes the certificates of the test's servers, whose CAs it does not know.
    pub fn of_person(folder: &Path, name: &str) -> Result<Chromium> {
        let folder = folder.join("browsers").join(name);
        std::fs::create_dir_all(folder.join("logs"))?;
        let mut browser = Chromium::start(&folder)?;
        browser.call("Security.setIgnoreCertificateErrors", json!({"ignore": true}))?;
        Ok(browser)
    }

    pub fn call(&mut self, method: &str, params: Value) -> Result<Value> {
        self.calls += 1;
        let mut call = json!({"id": self.calls, "method": method, "params": params});
        if let Some(tab) = &self.tab {
            call["sessionId"] = json!(tab);
        }
        self.process
            .stdin
            .as_ref()
            .unwrap()
            .write_all(format!("{call}\0").as_bytes())?;
        loop {
            let message = self.messages.recv_timeout(wait::limit());
            let mut message =
                message.with_context(|| format!("no answer to {method}; {:?}", self.problems))?;
            if message["id"] == self.calls {
                ensure!(message["error"].is_null(), "{method}: {}", message["error"]);
                return Ok(message["result"].take());
            }
            if is_problem(&message) {
                self.problems.push(message["params"].to_string());
            }
        }
    }

    /// The value of a script, which may use the functions of `page.js`. A promise is awaited.
    pub fn eval(&mut self, script: &str) -> Result<Value> {
        let params = json!({"expression": script, "returnByValue": true, "awaitPromise": true});
        let mut answer = self.call("Runtime.evaluate", params)?;
        if let Some(thrown) = answer.get("exceptionDetails") {
            bail!("{script:.200}: {}", thrown["exception"]["description"]);
        }
        Ok(answer["result"]["value"].take())
    }

    /// Waits until a script gives something other than false or null, in whichever page is loaded by then.
    pub fn until(&mut self, script: &str) -> Result<Value> {
        let script = format!("document.readyState === 'complete' && ({script})");
        Ok(wait::until_blocking(&script, || match self.eval(&script) {
            Ok(value) if !value.is_null() && value != false => Ok(value),
            last => {
                let page = self.eval("location.href + '\\n' + document.body.innerText")?;
                bail!(
                    "{last:?}, with the problems {:?}, at {}",
                    self.problems,
                    page.as_str().unwrap_or_default()
                );
            }
        }))
    }

    /// Waits until the page shows these words.
    pub fn sees(&mut self, words: &str) -> Result<()> {
        self.until(&format!("document.body.innerText.includes({})", json!(words)))
            .map(drop)
    }

    /// Loads an address, which may be relative to the page's base.
    pub fn open(&mut self, address: &str) -> Result<()> {
        let url = self.eval(&format!("new URL({}, document.baseURI).href", json!(address)))?;
        self.leave(|browser| browser.call("Page.navigate", json!({"url": url})).map(drop))
    }

    /// Gives the focus to the link or button with these words, presses Enter, and waits for the next page.
    pub fn press(&mut self, words: &str) -> Result<()> {
        self.until(&format!("probe.focus('a[href], button', {})", json!(words)))?;
        self.leave(|browser| browser.key("Enter", 13, "\r"))
    }

    /// Touches the link or button with these words on a phone's first screen, and waits for the next page.
    pub fn tap(&mut self, words: &str) -> Result<()> {
        self.resize(390)?;
        self.until(&format!("probe.focus('a[href], button', {})", json!(words)))?;
        let point = self.eval("probe.centre()")?;
        ensure!(!point.is_null(), "{words} is not on the first screen");
        self.leave(|browser| {
            for (kind, points) in [("touchStart", json!([point])), ("touchEnd", json!([]))] {
                browser.call(
                    "Input.dispatchTouchEvent",
                    json!({"type": kind, "touchPoints": points}),
                )?;
            }
            Ok(())
        })
    }

    /// Chooses a file in the field with this label.
    pub fn upload(&mut self, label: &str, file: &Path) -> Result<()> {
        self.until(&format!("probe.focus('input', {})", json!(label)))?;
        let field = self.call(
            "Runtime.evaluate",
            json!({"expression": "document.activeElement"}),
        )?;
        let files = json!({"objectId": field["result"]["objectId"], "files": [file]});
        self.call("DOM.setFileInputFiles", files).map(drop)
    }

    /// Whether the page shows these words now.
    pub fn shows(&mut self, words: &str) -> Result<bool> {
        Ok(self.eval(&format!("document.body.innerText.includes({})", json!(words)))? == true)
    }

    /// Opens the folded part with these words, by keyboard.
    pub fn unfold(&mut self, words: &str) -> Result<()> {
        self.until(&format!("probe.focus('summary', {})", json!(words)))?;
        self.key("Enter", 13, "\r")
    }

    /// Waits until the line of the page's title has these words.
    pub fn is_titled(&mut self, words: &str) -> Result<()> {
        let title = "document.querySelector('#title').innerText";
        self.until(&format!("{title}.includes({})", json!(words)))
            .map(drop)
    }

    /// Types into the field with this label, in place of its text.
    pub fn fill(&mut self, label: &str, text: &str) -> Result<()> {
        self.until(&format!("probe.focus('input, textarea', {})", json!(label)))?;
        self.call("Input.insertText", json!({"text": text})).map(drop)
    }

    pub fn key(&mut self, key: &str, code: u32, text: &str) -> Result<()> {
        for (kind, text) in [("keyDown", text), ("keyUp", "")] {
            let event = json!({"type": kind, "key": key, "windowsVirtualKeyCode": code, "text": text});
            self.call("Input.dispatchKeyEvent", event)?;
        }
        Ok(())
    }

    pub fn resize(&mut self, width: u32) -> Result<()> {
        let metrics = json!({"width": width, "height": 800, "deviceScaleFactor": 1, "mobile": false});
        self.call("Emulation.setDeviceMetricsOverride", metrics).map(drop)
    }

    /// Sets the theme that the system prefers: `light` or `dark`.
    pub fn prefer(&mut self, theme: &str) -> Result<()> {
        let features = json!({"features": [{"name": "prefers-color-scheme", "value": theme}]});
        self.call("Emulation.setEmulatedMedia", features).map(drop)
    }

    /// Saves the whole page as PNG.
    pub fn screenshot(&mut self, file: &Path) -> Result<()> {
        let shot = self.call("Page.captureScreenshot", json!({"captureBeyondViewport": true}))?;
        let png = data_encoding::BASE64.decode(shot["data"].as_str().unwrap_or_default().as_bytes())?;
        Ok(std::fs::write(file, png)?)
    }

    /// The problems since the last call of this function.
    pub fn take_problems(&mut self) -> Vec<String> {
        std::mem::take(&mut self.problems)
    }

    /// Does something that loads another page, and waits for that page.
    pub fn leave(&mut self, action: impl FnOnce(&mut Chromium) -> Result<()>) -> Result<()> {
        self.eval("window.isLeft = true")?;
        action(self)?;
        self.until("!window.isLeft").map(drop)
    }
}

impl Drop for Chromium {
    fn drop(&mut self) {
        // The end of the pipe closes the browser with all its processes, before the world removes its folder.
        let _ = self.process.wait();
    }
}

fn is_problem(message: &Value) -> bool {
    let entry = &message["params"]["entry"];
    match message["method"].as_str() {
        Some("Runtime.exceptionThrown" | "Page.javascriptDialogOpening") => true,
        // Tests ask for refusals, and end the console, on purpose.
        Some("Log.entryAdded") if entry["source"] == "network" => {
            entry["url"].to_string().contains("/assets/")
        }
        Some("Log.entryAdded") => entry["level"] == "error",
        _ => false,
    }
}
